using Orchestrator.Control.Store;
using Orchestrator.Core.Images;
using Orchestrator.Core.Security;
using Orchestrator.Manager.Api.ServiceAccounts;
using Orchestrator.Manager.Sessions;
using Orchestrator.Tests.Unit.Builders;
using static Orchestrator.Tests.Support.Builders.TestUsers;
using static Orchestrator.Tests.Unit.Builders.PrivilegeRig;

namespace Orchestrator.Tests.Unit.Access;

/// <summary>Where namespaces meet the nodes, host permissions and service accounts, and the removal of one.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class NamespaceBoundaryTests
{
    private const string Blue = "/swarmnet/v1/namespaces/blue";
    private const string Accounts = "/swarmnet/v1/service-accounts";

    private ApiHost _host = null!;

    [SetUp]
    public async Task StartAsync()
    {
        _host = await ApiHost.StartManagerAsync();
        await _host.CreateNamespaceAsync("blue");
    }

    [TearDown]
    public async Task StopAsync() => await _host.DisposeAsync();

    [TestCase("default", "blue", "blue_a blue_b")]
    [TestCase("default", "B", "Blue_c")]
    [TestCase("default", "blue/", "")]
    [TestCase("blue", "blue_", "blue_a")]
    public async Task A_name_filter_finds_only_the_namespaces_services(string space, string prefix, string names)
    {
        foreach (var name in (string[])["blue_a", "blue_b", "Blue_c", "red"])
            await CreateAsync("default", Spec(name));
        await CreateAsync("blue", Spec("blue_a"));
        var listed = Expect(200, await _host.GetAsync($$"""/ns/{{space}}/services?filters={"name":["{{prefix}}"]}""")).Json.AsArray();
        Assert.That(string.Join(' ', listed.Select(service => (string?)service!["Spec"]!["Name"]).Order()), Is.EqualTo(names));
        Assert.That(listed.Select(service => (string?)service!["ID"]), Is.Ordered.Using((IComparer<string>)StringComparer.Ordinal));
    }

    [Test]
    public async Task A_new_namespace_inherits_no_revision_or_event_of_a_removed_one()
    {
        await CreateAsync("blue", Spec("former"));
        Expect(200, await _host.SendAsync("DELETE", "/ns/blue/services/former"));
        Assert.That(Expect(409, await _host.SendAsync("DELETE", Blue)).Message, Does.Contain("removed service former"));
        await _host.ApplyAsync(Change.Delete(_host.State.Revisions.Values.Single()));
        Expect(204, await _host.SendAsync("DELETE", Blue));

        await _host.CreateNamespaceAsync("blue");
        await CreateAsync("blue", Spec("current"));
        using var response = await _host.Client.GetAsync("/ns/blue/events?since=1&filters={\"type\":{\"service\":true}}", HttpCompletionOption.ResponseHeadersRead);
        using var lines = new StreamReader(await response.Content.ReadAsStreamAsync());
        Assert.That(await lines.ReadLineAsync().WaitAsync(ApiHost.Patience), Does.Contain("current"));
    }

    [TestCase("swarmnet-ns_blue_data", 409)]
    [TestCase("swarmnet-ns_blue-2_data", 204)]
    public async Task A_volume_on_a_node_keeps_its_namespace(string volume, int status)
    {
        await DescribeAsync(node => node with { Volumes = new() { Volumes = [new() { Name = volume }] } });
        Expect(status, await _host.SendAsync("DELETE", Blue));
    }

    [Test]
    public async Task The_default_view_is_filtered_only_while_another_namespace_exists()
    {
        await CreateAsync("default", Spec("web"));
        Expect(200, await _host.PostAsync("/swarmnet/v1/namespaces/default/update", """{"Quota":{"Tasks":5}}"""));
        Assert.That(ReferenceEquals(_host.State.In("").Services, _host.State.Services), Is.False);
        Expect(204, await _host.SendAsync("DELETE", Blue));
        Assert.That(ReferenceEquals(_host.State.In("blue").In("").Services, _host.State.Services));
        Assert.That(_host.State.In("").In("blue").Services, Is.Empty);
    }

    [TestCase("DELETE", "/networks/proxy", 204)]
    [TestCase("POST", "/swarmnet/v1/networks/proxy/unshare?namespace=blue", 200)]
    public async Task A_lost_task_of_another_namespace_does_not_keep_a_network(string method, string path, int status)
    {
        Expect(201, await _host.PostAsync("/networks/create", """{"Name":"proxy","Driver":"overlay"}"""));
        Expect(200, await _host.PostAsync("/swarmnet/v1/networks/proxy/share?namespace=blue", ""));
        var service = await CreateAsync("blue", Spec("web", task: """ "Networks":[{"Target":"proxy"}] """));
        await _host.ApplyAsync(Change.Create(ApiHost.SampleNode("lost", "lost") with { Status = new() { State = NodeState.Down } }));
        var task = await _host.AddTaskAsync(service, 1, TaskState.Running, "lost");
        await _host.ApplyAsync(Change.Update(task with
        {
            Addresses = [new() { Network = _host.State.NetworkNamed("proxy")!.Id, Address = "10.0.1.9" }],
        }));
        Assert.That((await _host.SendAsync(method, path)).Message, Does.Contain("is in use"));

        Expect(200, await _host.SendAsync("DELETE", "/ns/blue/services/web"));
        Expect(status, await _host.SendAsync(method, path));
        Assert.That(_host.State.Task(task.Id)!.Addresses, Is.Empty);
    }

    [Test]
    public async Task A_user_of_a_namespace_sees_only_its_images_and_no_counts_of_the_engine()
    {
        var (own, other) = ("app:1@" + PushedReference.DigestOf([1]), "hidden:1@" + PushedReference.DigestOf([2]));
        await DescribeAsync(node => node with
        {
            EngineLabels = StringMap.Empty.Add(PushedImage.SupportLabel, "true").AddRange([Copy(own), Copy(other)]),
        });
        _host.Node.Engine = _host.Node.Engine with { Containers = 7, Images = 9 };
        await CreateAsync("blue", Spec("web").Replace("app:1", own, StringComparison.Ordinal));
        await CreateAsync("default", Spec("web").Replace("app:1", other, StringComparison.Ordinal));
        var user = await _host.CreateUserAsync("qa1", "deployer:blue");

        Assert.That((await _host.GetAsync("/swarmnet/v1/images")).Body, Does.Contain("app:1").And.Contain("hidden:1"));
        Assert.That((await user.GetAsync("/swarmnet/v1/images")).Body, Does.Contain("app:1").And.Not.Contain("hidden"));
        Assert.That(Counts(await _host.GetAsync("/info")), Is.EqualTo((7, 9)));
        Assert.That(Counts(await user.GetAsync("/info")), Is.EqualTo((0, 0)));

        static (int, int) Counts(Answer info) => ((int?)Expect(200, info).Json["Containers"] ?? 0, (int?)info.Json["Images"] ?? 0);

        KeyValuePair<string, string> Copy(string image) =>
            (new PushedImage(image, 1, 1, new Platform()) { Signature = TagSignature.Sign(_host.State.Cluster, image, 1) }).ToLabel();
    }

    [TestCase("bridge")]
    [TestCase("host")]
    public async Task A_deployer_cannot_join_a_network_of_the_node(string network)
    {
        var user = await _host.CreateUserAsync("qa1", "deployer:blue");
        AssertDenied(await user.CreateAsync(Spec("web", task: $$""" "Networks":[{"Target":"{{network}}"}] """)), "use host-namespace");
    }

    [TestCase("blue", "default")]
    [TestCase("default", "blue")]
    public async Task Host_permissions_concern_only_the_service_of_the_same_namespace(string privileged, string plain)
    {
        await CreateAsync(privileged, Spec("app", Bind));
        await CreateAsync(plain, Spec("app"));
        await _host.CreateRoleAsync("mounter", "use:host-mount");
        var user = await _host.CreateUserAsync("qa1", "deployer:blue", "deployer:default", $"mounter:{plain}");
        var sidecar = Spec("side", service: Label("volumes-from", "app"));
        AssertDenied(await user.PostAsync($"/ns/{privileged}/services/create", sidecar), "use host-mount");
        AssertDenied(await user.SendAsync("DELETE", $"/ns/{privileged}/services/app"), "use host-mount");

        var deployer = await _host.CreateUserAsync("dev2", $"deployer:{plain}");
        Expect(201, await deployer.CreateAsync(sidecar));
        // The other namespace's untrusted sidecar does not keep this service from gaining access.
        var service = _host.State.In(Namespaces.ToStored(privileged)).ServiceNamed("app")!;
        Expect(200, await _host.PostAsync($"/ns/{privileged}/services/app/update?version={service.Meta.Version}",
            Spec("app", $"{Bind},\"CapabilityAdd\":[\"SYS_ADMIN\"]")));
        Expect(200, await deployer.SendAsync("DELETE", "/services/app"));
    }

    [TestCase("blue", "default")]
    [TestCase("default", "blue")]
    public async Task Equal_account_names_are_separate_accounts(string strong, string weak)
    {
        var spec = Spec("app", service: Label("service-account", "bot"));
        var user = await _host.CreateUserAsync("qa1", $"deployer:{weak}");
        Expect(201, await _host.PostAsync($"/ns/{strong}{Accounts}", """{"Name":"bot","Roles":["operator"]}"""));
        var first = await _host.AddTaskAsync(await CreateAsync(strong, spec), 1, TaskState.Running, FakeNode.Id.Value);
        Assert.That(Expect(400, await user.CreateAsync(spec)).Message, Does.Contain("service account bot does not exist"));

        Expect(201, await user.PostAsync(Accounts, """{"Name":"bot","Roles":["viewer"]}"""));
        Expect(201, await user.CreateAsync(spec));
        var second = await _host.AddTaskAsync(
            _host.State.In(Namespaces.ToStored(weak)).ServiceNamed("app")!, 1, TaskState.Running, FakeNode.Id.Value);
        var now = TimeProvider.System.GetUtcNow();
        var tokens = new SessionTokens(FakeNode.Id, _ => []).Next(_host.State, now)!.Tokens;
        Assert.That((NameOf(first), NameOf(second)), Is.EqualTo(($"service-account:{strong}/bot", $"service-account:{weak}/bot")));
        var seen = await new TestUser(_host, tokens[second.Key]).GetAsync("/services/app");
        Assert.That((string?)Expect(200, seen).Json["ID"], Is.EqualTo(second.ServiceId.Value));
        Expect(403, await new TestUser(_host, tokens[second.Key]).GetAsync($"/ns/{strong}/services/app"));

        Expect(204, await user.SendAsync("DELETE", $"{Accounts}/bot"));
        Assert.That((NameOf(first), NameOf(second)), Is.EqualTo(($"service-account:{strong}/bot", (string?)null)));

        string? NameOf(ServiceTask task) => ServiceAccountTokens.CreateCheck(tokens[task.Key])!(_host.State, now)?.Name;
    }

    private async Task<Service> CreateAsync(string space, string spec)
    {
        var created = Expect(201, await _host.PostAsync($"/ns/{space}/services/create", spec));
        return _host.State.Service(new((string)created.Json["ID"]!))!;
    }

    private Task DescribeAsync(Func<NodeDescription, NodeDescription> change)
    {
        var node = _host.State.Node(FakeNode.Id)!;
        return _host.ApplyAsync(Change.Update(node with { Description = change(node.Description) }));
    }
}
