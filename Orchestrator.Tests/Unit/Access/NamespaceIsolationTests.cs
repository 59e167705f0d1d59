using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Control.Store;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Usage;
using static Orchestrator.Tests.Support.Builders.TestUsers;

namespace Orchestrator.Tests.Unit.Access;

/// <summary>One namespace holds objects named "canary". An operator of another one calls the API.</summary>
[TestFixture("red", "blue")]
[TestFixture("default", "blue")]
[TestFixture("red", "default")]
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class NamespaceIsolationTests(string owner, string other)
{
    private const string Canary = "canary";
    private const string Marker = "last-event";
    private const string Port = """ "EndpointSpec":{"Ports":[{"TargetPort":80,"PublishedPort":8080}]} """;

    private ApiHost _host = null!;
    private TestUser _owner = null!;
    private TestUser _other = null!;
    private string[] _ids = [];

    private StateSnapshot Owned => _host.State.In(Namespaces.ToStored(owner));

    [SetUp]
    public async Task FillAsync()
    {
        _host = await ApiHost.StartManagerAsync();
        _host.Context.Manager = _host.Context.Manager! with { Stats = new NoReadings() };
        await _host.CreateNamespaceAsync("red");
        await _host.CreateNamespaceAsync("blue");
        _owner = await _host.CreateUserAsync("dev", $"deployer:{owner}");
        _other = await _host.CreateUserAsync("ops", $"operator:{other}");

        var network = await CreateAsync(_owner, "/networks/create", $$"""{"Name":"{{Canary}}"}""");
        var secret = await CreateAsync(_owner, "/secrets/create", FileBody(Canary));
        var config = await CreateAsync(_owner, "/configs/create", FileBody(Canary));
        var id = await CreateAsync(_owner, "/services/create", ServiceBody(
            Canary, $"{Uses("Secret", secret)},{Uses("Config", config)},{Mounts(Canary)}", network,
            $$""" "Labels":{"com.docker.stack.namespace":"{{Canary}}"},{{Port}}"""));
        var hook = await CreateAsync(_owner, $"/service-hooks/create?service={id}", "");
        var service = _host.State.Service(new(id))!;
        var running = await _host.AddTaskAsync(service, 1, TaskState.Running, FakeNode.Id.Value);
        var waiting = await _host.AddTaskAsync(service, 2, TaskState.Pending);
        var volume = EngineNames.Of(service.Namespace, Canary);
        await _host.ApplyAsync(
            Change.Create(new Volume { Id = "0123456789abcdef", Name = volume, EngineName = volume, NodeId = FakeNode.Id }));
        await _host.ApplyAsync(Change.Create(ApiHost.SampleNode("node2", Marker)));
        _ids = [network, secret, config, id, hook, running.Key, waiting.Key];
    }

    [TearDown]
    public async Task StopAsync() => await _host.DisposeAsync();

    [Test]
    [Category("Slow")]
    public async Task No_namespaced_route_reveals_or_changes_anything_of_another_namespace()
    {
        var before = _host.State.Index;
        string[] names = [.. _ids, .. _ids.Select(id => id[..6]), Canary, $"{Canary}.1", $"{owner}%2F{Canary}"];
        var routes = NamespacedRoutes().ToArray();
        Assert.That(routes, Has.Length.GreaterThan(50));
        foreach (var (method, pattern) in routes)
        {
            var missing = await CallAsync(_other, method, pattern, "nothing");
            AssertHidden($"{method} {pattern}", missing.Body);
            foreach (var name in names)
            {
                var answer = await CallAsync(_other, method, pattern, name);
                var body = answer.Body.Replace(name, "nothing", StringComparison.Ordinal)
                    .Replace(Uri.UnescapeDataString(name), "nothing", StringComparison.Ordinal);
                // Lists ignore the name, and must not even contain that.
                AssertHidden($"{method} {pattern} with {name}", answer.Status < 400 ? answer.Body : body);
                Assert.That(answer.Status, Is.EqualTo(missing.Status), $"{method} {pattern} with {name}: {answer.Body}");
                if (answer.Status == 404)
                    Assert.That(body, Is.EqualTo(missing.Body), $"{method} {pattern}");
            }
        }
        Assert.That(_host.State.Index, Is.EqualTo(before));
    }

    [TestCase("/services")]
    [TestCase("/tasks")]
    [TestCase("/networks")]
    [TestCase("/secrets")]
    [TestCase("/configs")]
    [TestCase("/service-hooks")]
    [TestCase("/events")]
    [TestCase("/swarmnet/v1/watch")]
    [TestCase("/swarmnet/v1/usage")]
    [TestCase("/swarmnet/v1/volumes")]
    [TestCase("/swarmnet/v1/volumes/{name}")]
    [TestCase("/swarmnet/v1/explain/nodes/{id}")]
    [Category("Slow")]
    public async Task The_same_calls_show_the_objects_to_their_own_namespace(string pattern) =>
        Assert.That((await CallAsync(_owner, "GET", pattern, Canary)).Body, Does.Contain(Canary));

    [Test]
    public async Task A_watch_reports_no_change_of_another_namespace()
    {
        using var response = await _other.OpenAsync("GET", "/swarmnet/v1/watch");
        using var lines = new StreamReader(await response.Content.ReadAsStreamAsync());
        await lines.ReadLineAsync();
        await _host.ApplyAsync(Change.Delete(Owned.Tasks.Values.First()), Change.Delete(Owned.ServiceNamed(Canary)!));
        await CreateAsync(_other, "/services/create", ServiceBody("marker"));
        for (var line = ""; !line.Contains("marker", StringComparison.Ordinal);)
            AssertHidden("watch", line = (await lines.ReadLineAsync().WaitAsync(ApiHost.Patience))!);
    }

    [Test]
    public async Task Equal_names_are_separate_objects()
    {
        var secret = await CreateAsync(_other, "/secrets/create", FileBody(Canary));
        var network = await CreateAsync(_other, "/networks/create", $$"""{"Name":"{{Canary}}"}""");
        var id = await CreateAsync(_other, "/services/create", ServiceBody(Canary, Uses("Secret", secret), Canary));
        Assert.That(_host.State.Service(new(id))!.Spec.Template.Networks.Single().Network, Is.EqualTo(network));
        Expect(201, await _other.PostAsync($"/secrets/{Canary}/versions", """{"Data":"bmV3"}"""));
        Assert.That(_host.State.Service(new(id))!.Revision, Is.EqualTo(2));
        Expect(200, await _other.SendAsync("DELETE", $"/services/{Canary}"));
        Expect(204, await _other.SendAsync("DELETE", $"/secrets/{Canary}"));
        Assert.That((Owned.ServiceNamed(Canary)!.Revision, Owned.SecretNamed(Canary)!.Number), Is.EqualTo((1, 1)));
    }

    [Test]
    public async Task An_update_keeps_the_namespace()
    {
        var service = Owned.ServiceNamed(Canary)!;
        Expect(200, await _owner.PostAsync($"/services/{Canary}/update?version={service.Meta.Version}", ServiceBody(Canary)));
        Assert.That(Owned.ServiceNamed(Canary)!.Revision, Is.EqualTo(2));
    }

    [Test]
    public async Task A_spec_cannot_refer_to_objects_of_another_namespace()
    {
        (string Body, string Error)[] cases =
        [
            (ServiceBody("app", network: _ids[0]), $"network {_ids[0]} not found"),
            (ServiceBody("app", Uses("Secret", _ids[1])), "secret not found"),
            (ServiceBody("app", Uses("Config", _ids[2])), "config not found"),
            (ServiceBody("app", Mounts($"swarmnet-ns_red_{Canary}")), "reserved for namespaces"),
            (ServiceBody("app", rest: Port), "port '8080' is already in use by a service of another namespace"),
        ];
        foreach (var (body, error) in cases)
            Assert.That((await _other.PostAsync("/services/create", body)).Message, Does.Contain(error));
    }

    [TestCase("""{"Name":"n","Driver":"bridge"}""")]
    [TestCase("""{"Name":"n","Scope":"local"}""")]
    [TestCase("""{"Name":"n","Driver":"macvlan","Scope":"swarm","ConfigFrom":{"Network":"lan"}}""")]
    [TestCase("""{"Name":"n","Ingress":true}""")]
    [TestCase("""{"Name":"n","IPAM":{"Config":[{"Subnet":"192.0.2.0/24"}]}}""")]
    [Category("Slow")]
    public async Task A_network_that_affects_hosts_needs_a_cluster_wide_permission(string body) =>
        Expect(403, await _other.PostAsync("/networks/create", body));

    [Test]
    public async Task The_ingress_network_cannot_be_removed_from_within_a_namespace() =>
        Expect(403, await _other.SendAsync("DELETE", "/networks/ingress"));

    [Test]
    public async Task A_shared_network_can_be_joined_but_shows_no_service_of_its_owner()
    {
        var path = $"/ns/{owner}/swarmnet/v1/networks/{Canary}";
        Expect(403, await _owner.PostAsync($"{path}/share?namespace={other}", ""));
        Expect(404, await _host.PostAsync($"{path}/share?namespace=green", ""));
        Expect(200, await _host.PostAsync($"{path}/share?namespace={other}", ""));
        await CreateAsync(_other, "/services/create", ServiceBody("guest", network: Canary));

        var seen = (await _other.GetAsync($"/networks/{Canary}?verbose=true")).Json;
        Assert.That(((string?)seen["SharedBy"], seen["SharedWith"]), Is.EqualTo((owner, (JsonNode?)null)));
        Assert.That(seen["Services"]!.AsObject().Single().Key, Is.EqualTo("guest"));
        Assert.That((await _owner.GetAsync($"/networks/{Canary}?verbose=true")).Body, Does.Not.Contain("guest"));
        Expect(403, await _other.SendAsync("DELETE", $"/networks/{Canary}"));
        Expect(409, await _other.PostAsync("/networks/create", $$"""{"Name":"{{Canary}}"}"""));
        Assert.That((await _owner.SendAsync("DELETE", $"/networks/{Canary}")).Message, Does.EndWith("in another namespace"));

        Expect(409, await _host.PostAsync($"{path}/unshare?namespace={other}", ""));
        Expect(200, await _other.SendAsync("DELETE", "/services/guest"));
        Expect(200, await _host.PostAsync($"{path}/unshare?namespace={other}", ""));
        Expect(404, await _other.GetAsync($"/networks/{Canary}"));
        await CreateAsync(_other, "/networks/create", $$"""{"Name":"{{Canary}}"}""");
        Expect(409, await _host.PostAsync($"{path}/share?namespace={other}", ""));
    }

    [Test]
    public async Task Cluster_wide_callers_see_the_tasks_of_all_namespaces_on_a_node()
    {
        const string tasks = """/tasks?filters={"node":{"manager1":true}}""";
        Assert.That((await _other.GetAsync(tasks)).Json.AsArray(), Is.Empty);
        Assert.That((await _host.GetAsync($"/ns/{other}{tasks}")).Json.AsArray(), Is.Empty);
        Assert.That((string?)(await _host.GetAsync(tasks)).Json.AsArray().Single()!["Labels"]?["swarmnet.service"],
            Is.EqualTo(owner == "default" ? null : $"{owner}/{Canary}"));
    }

    [Test]
    public async Task Metrics_and_events_name_a_namespace_other_than_the_default()
    {
        var label = owner == "default" ? "" : $"namespace=\"{owner}\",";
        Assert.That((await _host.GetAsync("/metrics")).Body,
            Does.Contain($"swarmnet_service_wanted_tasks{{{label}service=\"{Canary}\"}} 1"));
        var events = _host.State.Events.After(EventCursor.Start)
            .Where(one => one.Attributes["name"].StartsWith(Canary, StringComparison.Ordinal)).ToArray();
        Assert.That(events.Select(one => one.Type).Distinct().Count(), Is.EqualTo(6));
        Assert.That(events.Select(one => one.Attributes.GetValueOrDefault("namespace")),
            Is.All.EqualTo(owner == "default" ? null : owner));
    }

    private IEnumerable<(string Method, string Pattern)> NamespacedRoutes() =>
        from route in _host.Endpoints
        where PermissionCatalog.IsNamespaced(route.Metadata.GetMetadata<Permission>()!)
        from method in route.Metadata.GetMetadata<HttpMethodMetadata>()!.HttpMethods
        select (method, route.RoutePattern.RawText!);

    private async Task<Answer> CallAsync(TestUser user, string method, string pattern, string name)
    {
        var isOfNode = pattern.Contains("/nodes/", StringComparison.Ordinal);
        var path = Regex.Replace(pattern, @"\{[^}]+\}", isOfNode ? "manager1" : name)
            + $"?version={Owned.ServiceNamed(Canary)!.Meta.Version}&to=1&stdout=1&verbose=1&tasks=1&since=1&status=1"
            + (pattern == "/service-hooks/create" ? $"&service={name}" : "");
        if (pattern is "/swarmnet/v1/watch" or "/events")
            return await ReadStreamAsync(user, path);
        // The other tests create objects. Here a creation must fail, so that any write is a finding.
        var body = method == "GET" ? null
            : pattern.EndsWith("/create", StringComparison.Ordinal) ? """{"Name":"!"}"""
            : pattern.Contains("services", StringComparison.Ordinal) ? ServiceBody("")
            : FileBody("");
        return await user.SendAsync(method, path, body);
    }

    /// <summary>The first message of a watch, or the events up to that of a marker.</summary>
    private static async Task<Answer> ReadStreamAsync(TestUser user, string path)
    {
        using var response = await user.OpenAsync("GET", path);
        using var lines = new StreamReader(await response.Content.ReadAsStreamAsync());
        var text = "";
        do
            text += await lines.ReadLineAsync().WaitAsync(ApiHost.Patience) ?? throw new EndOfStreamException(text);
        while (!text.Contains("data: ", StringComparison.Ordinal) && !text.Contains(Marker, StringComparison.Ordinal));
        return new Answer((int)response.StatusCode, text, null);
    }

    private void AssertHidden(string call, string body)
    {
        foreach (var text in _ids.Append(Canary))
            Assert.That(body, Does.Not.Contain(text), call);
    }

    private static async Task<string> CreateAsync(TestUser user, string path, string body)
    {
        var json = Expect(201, await user.PostAsync(path, body)).Json;
        return (string)(json["ID"] ?? json["Id"])!;
    }

    private static string FileBody(string name) => $$"""{"Name":"{{name}}","Data":"eA=="}""";

    private static string Uses(string kind, string id) =>
        $$""" "{{kind}}s":[{"{{kind}}ID":"{{id}}","{{kind}}Name":"{{Canary}}","File":{"Name":"{{kind}}"} }] """;

    private static string Mounts(string volume) => $$""" "Mounts":[{"Type":"volume","Source":"{{volume}}","Target":"/data"}] """;

    private static string ServiceBody(string name, string container = "", string network = "", string rest = "") => $$"""
        {"Name":"{{name}}","TaskTemplate":{"ContainerSpec":{"Image":"app:1"{{(container == "" ? "" : ",")}}{{container}} },
         "Networks":[{{(network == "" ? "" : $"{{\"Target\":\"{network}\"}}")}}]}{{(rest == "" ? "" : ",")}}{{rest}} }
        """;

    private sealed class NoReadings : ITaskStats
    {
        public Task<IReadOnlyDictionary<TaskId, TaskStats>> ReadAsync(IReadOnlyList<ServiceTask> tasks, CancellationToken ct) =>
            Task.FromResult<IReadOnlyDictionary<TaskId, TaskStats>>(new Dictionary<TaskId, TaskStats>());
    }
}
