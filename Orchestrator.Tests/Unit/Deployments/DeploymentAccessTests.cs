using System.Text.Json.Nodes;
using Orchestrator.Control.Store;
using Orchestrator.Manager.Api.Deployments;
using Orchestrator.Tests.Unit.Builders;
using Orchestrator.Tests.Unit.Rules;
using static Orchestrator.Tests.Support.Builders.TestUsers;
using static Orchestrator.Tests.Unit.Deployments.DeploymentRig;

namespace Orchestrator.Tests.Unit.Deployments;

/// <summary>A deployment lets a caller do and learn only what the routes of its requests would.</summary>
public sealed class DeploymentAccessTests
{
    private const string Route = "/swarmnet/v1/deployments";
    private const string Stack = "/swarmnet/v1/stacks/shop";
    private const string Policy =
        """{"Repository":{"Location":"s3:https://s3.test/b","PasswordSecret":"restic","AccessKeySecret":"restic","SecretKeySecret":"restic"},"Schedule":"@daily"}""";

    /// <summary>Requests that succeed for an administrator in the namespace blue.</summary>
    private static readonly Request[] Requests =
    [
        new("create namespace", "red", "POST /swarmnet/v1/namespaces", """{"Name":"red"}"""),
        new("update namespace", "blue", "POST /swarmnet/v1/namespaces/blue/update", """{"Name":"blue","Quota":{"Tasks":50}}"""),
        new("create network", "back", "POST /networks/create", """{"Name":"back","Driver":"overlay"}"""),
        .. FileRequests("secret"),
        .. FileRequests("config"),
        new("create service-name", "new", "POST /swarmnet/v1/service-names", NameSpec("new", "a.test")),
        new("update service-name", "old", "POST /swarmnet/v1/service-names/old/update", NameSpec("old", "b.test")),
        new("remove service-name", "old", "DELETE /swarmnet/v1/service-names/old"),
        new("update backup-policy", "shop_data", "POST /swarmnet/v1/volume-backups/shop_data", Policy.Replace("daily", "weekly", StringComparison.Ordinal)),
        new("remove backup-policy", "shop_data", "DELETE /swarmnet/v1/volume-backups/shop_data"),
        new("bind paths", "shop", "POST /swarmnet/v1/paths/bind", """{"Services":[]}"""),
        new("record paths", "shop", "POST /swarmnet/v1/stacks/shop/paths", """{"Paths":[{"Path":"./a","Source":"/srv/a"}]}"""),
        new("create service", "new", "POST /services/create", Spec("new")),
        new("update service", "shop_old", "POST /services/shop_old/update", Spec("shop_old")),
        new("remove service", "shop_old", "DELETE /services/shop_old"),
        new("compare service", "shop_old", "POST /swarmnet/v1/services/shop_old/changes", Spec("shop_old")),
        new("place service", "new", "POST /swarmnet/v1/explain/services", Spec("new")),
    ];

    /// <summary>Starts a rollout, so that the leader performs the deployment's removals.</summary>
    private static readonly Request Release = new("update service", "shop_web", "POST /services/shop_web/update", Spec("shop_web"));

    private DeploymentRig _rig = null!;

    private ApiHost Host => _rig.Host;

    [SetUp]
    public async Task CreateObjectsAsync()
    {
        _rig = await StartAsync();
        await Host.CreateRoleAsync("releaser", "update:service", "plan:service");
        await Host.CreateRoleAsync("reviewer", "plan:service");
        await _rig.OkAsync(
            Deploy, Compose("web:", "db: volumes: ['data:/data']", "old: deploy: { labels: { swarmnet.domain: a.test } }") + "volumes: { data: {} }");
        await Host.CompleteDeploymentsAsync();
        foreach (var command in (string[])["secret create restic -", "secret create old -", "config create old -"])
            await _rig.OkAsync(command, "a");
        Expect(201, await Host.PostAsync(InBlue("/swarmnet/v1/service-names"), NameSpec("old", "a.test")));
        Expect(200, await Host.PostAsync(InBlue("/swarmnet/v1/volume-backups/shop_data"), Policy));
    }

    [TearDown]
    public async Task StopAsync() => await _rig.DisposeAsync();

    [Test]
    public void Every_action_has_a_request() =>
        Assert.That(Requests.Select(request => request.Action), Is.EquivalentTo(DeploymentRoutes.Actions.Keys));

    [Test]
    public void Every_action_has_the_path_and_permission_of_its_route()
    {
        // RoutePermissionTests keeps this table equal to the routes.
        var table = File.ReadLines(Path.Combine(SourceTree.RootDirectory, "Orchestrator.Tests/Testdata/permissions/api.txt"))
            .Select(line => string.Join(' ', line.Replace("{id}", "{name}", StringComparison.Ordinal).Split(' ', StringSplitOptions.RemoveEmptyEntries).Take(4)));
        Assert.That(DeploymentRoutes.Actions.Values.Select(route => $"{route.Line} {route.Permission}"), Is.SubsetOf(table.ToList()));
        foreach (var request in Requests)
            Assert.That(DeploymentRoutes.Find(request.Action).Line.Replace("{name}", request.Name, StringComparison.Ordinal), Is.EqualTo(request.Line));
    }

    [Test]
    [Category("Slow")]
    public async Task A_request_has_the_status_effect_and_audit_entry_of_its_own_route(
        [Values("admin", "operator", "deployer:blue", "releaser:blue", "reviewer:blue", "viewer:blue", "viewer:default")] string role)
    {
        // The second role admits the enclosing request.
        var user = await Host.CreateUserAsync("ann", role, "releaser:default");
        foreach (var request in Requests)
        {
            var direct = await ObserveAsync(async () =>
            {
                await SendAsync(user, Release);
                return await SendAsync(user, request);
            });
            Assert.That(direct.Status, role == "admin" ? Is.EqualTo(200) : Is.AnyOf(200, 403), request.Action);
            var optional = await ObserveAsync(() => SubmitAsync(user, Release.ToJson(isOptional: true), request.ToJson(isOptional: true)));
            Assert.That(optional, Is.EqualTo(direct), $"optional {request.Action}");
            var required = await ObserveAsync(() => SubmitAsync(user, request.ToJson()));
            Assert.That(required, Is.EqualTo(await ObserveAsync(() => SendAsync(user, request))), request.Action);
        }
    }

    [Test]
    [Category("Slow")]
    public async Task A_desired_stack_has_the_status_effect_and_audit_entry_of_the_route_of_its_change(
        [Values("admin", "operator", "deployer:blue", "releaser:blue", "reviewer:blue", "viewer:blue")] string role)
    {
        // These roles admit the enclosing request, and let the planner read.
        var user = await Host.CreateUserAsync("ann", role, "releaser:default", role == "viewer:blue" ? "viewer:default" : "viewer:blue");
        Expect(200, await Host.PostAsync("/ns/blue/swarmnet/v1/stacks/shop/deploy", Desired(Owned("Secrets", "YQ=="), Owned("Configs", "YQ=="))));
        (string Part, Request Request)[] changes =
        [
            ("\"Quota\":{\"Tasks\":50}", Named("update namespace")),
            ($"\"Networks\":[{{\"Name\":\"back\",\"Spec\":{Named("create network").Body}}}]", Named("create network")),
            .. from kind in (string[])["Secret", "Config"]
               let name = kind.ToLowerInvariant()
               from change in (ValueTuple<string, Request>[])
               [
                   ($"\"{kind}s\":[{{\"Name\":\"new\",\"Spec\":{Named($"create {name}").Body}}}]", Named($"create {name}")),
                   (Owned($"{kind}s", "Yg=="), new($"rotate {name}", "own", $"POST /{name}s/own/versions", """{"Data":"Yg=="}""")),
                   Removal(name, "old"),
               ]
               select change,
            ($"\"ServiceNames\":[{{\"Spec\":{NameSpec("new", "a.test")}}}]", Named("create service-name")),
            Removal("service-name", "old"),
            ($"\"Services\":[{{\"Spec\":{Spec("new")}}}]", Named("create service")),
            ($"\"Services\":[{{\"Spec\":{Spec("shop_old")}}}]", Named("update service")),
            Removal("service", "shop_old"),
        ];
        foreach (var (part, request) in changes)
        {
            var direct = await ObserveAsync(() => SendAsync(user, request));
            var planned = await ObserveAsync(async () => (await user.PostAsync($"/ns/default{Stack}/deploy", Desired(part))).Status);
            Assert.That((planned.Status, planned.State), Is.EqualTo((direct.Status, direct.State)), request.Action);
            if (direct.Status == 200)
                Assert.That(planned.Audit, Is.EqualTo(direct.Audit), request.Action);
        }

        static Request Named(string action) => Requests.Single(request => request.Action == action);

        static (string, Request) Removal(string kind, string name) =>
            ($"\"Removals\":[{{\"Kind\":\"{kind}\",\"Name\":\"{name}\"}}]", Named($"remove {kind}"));
    }

    [Test]
    public async Task A_desired_stack_reveals_nothing_of_another_namespace([Values("plan", "deploy")] string verb)
    {
        var user = await Host.CreateUserAsync("ann", "deployer:default");
        var before = Host.State.Index;
        foreach (var part in (string[])[$"\"Services\":[{{\"Spec\":{Spec("shop_web")}}}]", Owned("Secrets", "YQ==")])
        {
            var absent = await user.PostAsync($"{Stack}/{verb}", Desired(part).Replace("blue", "void", StringComparison.Ordinal));
            var present = await user.PostAsync($"{Stack}/{verb}", Desired(part));
            Assert.That((present.Status, present.Body.Replace("blue", "void", StringComparison.Ordinal)), Is.EqualTo((404, absent.Body)));
        }
        Assert.That(Host.State.Index, Is.EqualTo(before));
        Assert.That((await user.GetAsync("/swarmnet/v1/manifest-state?namespace=blue")).Json["Namespaces"]!.AsArray(), Is.Empty);
    }

    [Test]
    public async Task A_preview_cannot_test_a_guess_of_a_secret([Values("YQ==", "Yg==")] string guess)
    {
        Expect(200, await Host.PostAsync($"/ns/blue{Stack}/deploy", Desired(Owned("Secrets", "YQ=="))));
        var user = await Host.CreateUserAsync("ann", "viewer:blue", "reviewer:blue");
        var response = Expect(403, await user.PostAsync($"/ns/blue{Stack}/plan", Desired(Owned("Secrets", guess))));
        Assert.That(response.Message, Does.Contain("update secret"));
        var withDriver = $$"""
            "Secrets":[{"Name":"own","Spec":{"Name":"own","Driver":{"Name":"x"} },"Equivalent":{"Data":"{{guess}}"} }]
            """;
        Assert.That((await user.PostAsync($"/ns/blue{Stack}/plan", Desired(withDriver))).Message, Does.Contain("update secret"));
    }

    [Test]
    public async Task A_backup_policy_without_a_name_is_not_that_of_the_cluster()
    {
        var user = await Host.CreateUserAsync("ann", "deployer:blue", "releaser:default");
        var request = new Request("update backup-policy", "", "", Policy).ToJson();
        request["Body"]!["Passphrase"] = "a passphrase that is long enough";
        Assert.That(await SubmitAsync(user, request), Is.EqualTo(400));
    }

    [Test]
    public async Task A_denied_removal_does_not_release_a_domain()
    {
        var user = await Host.CreateUserAsync("ann", "releaser:blue", "releaser:default");
        var update = Release.ToJson();
        update["Body"]!["Labels"]!["swarmnet.domain"] = "a.test";
        var before = Host.State.Index;
        await SubmitAsync(user, update, Requests.Single(request => request.Action == "remove service").ToJson(isOptional: true));
        Assert.That(Host.State.Index, Is.EqualTo(before));
    }

    [Test]
    public async Task A_response_does_not_depend_on_the_content_of_another_namespace([Values("", "/plan")] string suffix)
    {
        var user = await Host.CreateUserAsync("ann", "deployer:default");
        var before = Host.State.Index;
        foreach (var request in Requests)
            foreach (var isUnchanged in (bool[])[false, true])
            {
                var json = request.ToJson(isOptional: true);
                json["Unchanged"] = isUnchanged;
                var body = $$"""{"Stack":"shop","Basis":1,"Placement":true,"Requests":[{{json}}]}""";
                var absent = await user.PostAsync(Route + suffix, body.Replace("blue", "void", StringComparison.Ordinal));
                var present = await user.PostAsync(Route + suffix, body);
                Assert.That(present.Body.Replace("blue", "void", StringComparison.Ordinal), Is.EqualTo(absent.Body), request.Action);
            }
        Assert.That(Host.State.Index, Is.EqualTo(before));
    }

    private static Request[] FileRequests(string kind) =>
    [
        new($"create {kind}", "new", $"POST /{kind}s/create", """{"Name":"new","Data":"Yg=="}"""),
        new($"update {kind}", "old", $"POST /{kind}s/old/update", """{"Name":"old","Labels":{"a":"b"}}"""),
        new($"rotate {kind}", "old", $"POST /{kind}s/old/versions", """{"Data":"Yg=="}"""),
        new($"remove {kind}", "old", $"DELETE /{kind}s/old"),
    ];

    private static string Spec(string name) =>
        $$"""{"Name":"{{name}}","Labels":{"com.docker.stack.namespace":"shop"},"TaskTemplate":{"ContainerSpec":{"Image":"app:2"} } }""";

    private static string NameSpec(string name, string target) => $$"""{"Name":"{{name}}","Network":"shop_default","ExternalName":"{{target}}"}""";

    private static string Desired(params string[] parts) =>
        $$"""{"ResolveImages":"never","Namespaces":[{"Name":"blue",{{string.Join(',', parts)}} }]}""";

    private static string Owned(string list, string data) =>
        $$"""  "{{list}}":[{"Name":"own","Spec":{"Name":"own","Data":"{{data}}","Labels":{"com.docker.stack.namespace":"shop"} } }]""";

    private static string InBlue(string path) => $"/ns/blue{path}";

    /// <returns>the status of the last request</returns>
    private static async Task<int> SubmitAsync(TestUser user, params JsonObject[] requests)
    {
        var response = await user.PostAsync($"/ns/default{Route}", $$"""{"Stack":"shop","Requests":{{new JsonArray(requests)}}}""");
        return (int?)Expect(200, response).Json["Results"]![requests.Length - 1]!["Status"] ?? 200;
    }

    private async Task<int> SendAsync(TestUser user, Request request)
    {
        var (method, path) = (request.Line.Split(' ')[0], InBlue(request.Line.Split(' ')[1]));
        if (path.EndsWith("/update", StringComparison.Ordinal))
            path += $"?version={(await Host.GetAsync(path[..^"/update".Length])).Json["Version"]?["Index"]}";
        var response = await user.SendAsync(method, path, request.Body);
        return response.Status < 300 ? 200 : response.Status;
    }

    /// <summary>Lets the leader finish, and then undoes all changes.</summary>
    private async Task<Outcome> ObserveAsync(Func<Task<int>> send)
    {
        var before = Host.State;
        using var audit = new TemporaryAuditLog(Host);
        var status = await send();
        await Host.CompleteDeploymentsAsync();
        var entries = Expect(200, await Host.GetAsync("/swarmnet/v1/audit")).Json["Entries"]!.AsArray()
            .Where(entry => ((string)entry!["Request"]!).Split('/')[^1] is not ("deployments" or "deploy"))
            .Select(entry => $"{entry!["User"]} {entry["Namespace"]} {entry["Action"]} {entry["Result"]}");
        var state = Host.State;
        string[] objects =
        [
            .. _rig.Objects(),
            .. state.Secrets.Values.Concat<SecretOrConfig>(state.Configs.Values).Select(file => $"labels {file.Name} {file.Labels.Count}"),
            .. state.All(StoredKinds.ServiceNames).Values.Select(name => $"target {name.Spec.ExternalName}"),
            .. state.All(StoredKinds.BackupPolicies).Values.Select(policy => $"policy {policy.Volume} {policy.Meta.Version > before.Index}"),
            .. state.All(StoredKinds.StackPathTables).Values.Select(table => $"paths {table.Key}"),
            .. state.All(StoredKinds.Namespaces).Values.Select(ns => $"namespace {ns.Key} {ns.Quota}"),
        ];
        Host.Store.Reset(before);
        Host.Context.Audit = null;
        return new(status, string.Join('\n', objects.Order(StringComparer.Ordinal)), string.Join('\n', entries.Order(StringComparer.Ordinal)));
    }

    private sealed record Outcome(int Status, string State, string Audit);

    private sealed record Request(string Action, string Name, string Line, string? Body = null)
    {
        public JsonObject ToJson(bool isOptional = false) => new()
        {
            [nameof(Action)] = Action, ["Namespace"] = "blue", [nameof(Name)] = Name, [nameof(Body)] = JsonNode.Parse(Body ?? "null"),
            ["Phase"] = Body is null ? "prune" : "change", ["Optional"] = isOptional,
        };
    }
}
