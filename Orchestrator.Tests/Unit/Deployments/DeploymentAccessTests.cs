using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes.Paths;
using Orchestrator.Manager.Api.Deployments;
using Orchestrator.Manager.Api.Secrets;
using Orchestrator.Tests.Unit.Builders;
using Orchestrator.Tests.Unit.Rules;
using static Orchestrator.Manager.Api.Deployments.ObjectWrite;
using static Orchestrator.Tests.Support.Builders.TestUsers;
using static Orchestrator.Tests.Unit.Deployments.DeploymentRig;

namespace Orchestrator.Tests.Unit.Deployments;

/// <summary>A deployment lets a caller do and learn only what the routes of its writes would.</summary>
public sealed class DeploymentAccessTests
{
    private const string Check = "/swarmnet/v1/deployments/plan";
    private const string Stack = "/swarmnet/v1/stacks/shop";
    private const string Policy =
        """{"Volume":"shop_data","Stack":"shop","Repository":{"Location":"s3:https://s3.test/b","PasswordSecret":"restic","AccessKeySecret":"restic","SecretKeySecret":"restic"},"Schedule":"@daily"}""";

    private const string Owner = "\"com.docker.stack.namespace\":\"shop\"";

    /// <summary>Succeed for an administrator in the namespace blue, both alone and as a part of a desired stack.</summary>
    private static readonly Request[] Requests =
    [
        new("POST /swarmnet/v1/namespaces", """{"Name":"red"}""", "\"Quota\":{} },{\"Name\":\"red\",\"Create\":true"),
        new("POST /swarmnet/v1/namespaces/blue/update", """{"Name":"blue","Quota":{"Tasks":50}}""", "\"Quota\":{\"Tasks\":50}"),
        Listed("POST /networks/create", "Networks", "back", """{"Name":"back","Driver":"overlay"}"""),
        .. FileRequests("secret", "Secrets"),
        .. FileRequests("config", "Configs"),
        Listed("POST /swarmnet/v1/service-names", "ServiceNames", "new", NameSpec("new", "a.test")),
        Listed("POST /swarmnet/v1/service-names/old/update", "ServiceNames", "old", NameSpec("old", "b.test")),
        Removed("DELETE /swarmnet/v1/service-names/old", "service-name"),
        Listed("POST /swarmnet/v1/volume-backups/shop_data", "BackupPolicies", "shop_data", Policy.Replace("daily", "weekly", StringComparison.Ordinal)),
        Removed("DELETE /swarmnet/v1/volume-backups/shop_data", "backup-policy"),
        Listed("POST /services/create", "Services", "new", Spec("new")),
        Listed("POST /services/shop_old/update", "Services", "shop_old", Spec("shop_old")),
        Removed("DELETE /services/shop_old", "service"),
    ];

    /// <summary>Starts a rollout, so that the leader performs the deployment's removals.</summary>
    private static readonly Request Release = Listed("POST /services/shop_web/update", "Services", "shop_web", Spec("shop_web"));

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
        await _rig.OkAsync("secret create restic -", "a");
        foreach (var kind in (string[])["secret", "config"])
            Expect(201, await Host.PostAsync(InBlue($"/{kind}s/create"), FileSpec("old", "YQ==")));
        Expect(201, await Host.PostAsync(InBlue("/swarmnet/v1/service-names"), NameSpec("old", "a.test")));
        Expect(200, await Host.PostAsync(InBlue("/swarmnet/v1/volume-backups/shop_data"), Policy));
    }

    [TearDown]
    public async Task StopAsync() => await _rig.DisposeAsync();

    [Test]
    public void Every_kind_of_write_has_the_path_and_permission_of_its_route()
    {
        ObjectWrite[] writes =
        [
            new CreateNamespace(new()), new UpdateNamespace(new()), new SetNetwork(Host.Context, "", new(), IsNew: true),
            new CreateServiceName(new()), new UpdateServiceName(new()), new RemoveServiceName(""),
            .. ((FileKind[])[FileKind.Secret, FileKind.Config]).SelectMany(kind => (ObjectWrite[])
            [
                new CreateFile(kind, "", new()), new UpdateFile(kind, "", new()), new RotateFile(kind, "", new(), []),
                new RemoveFile(kind, "", Retains: true),
            ]),
            new SetBackupPolicy(new()), new RemoveBackupPolicy(""), new BindPaths(Host.Context, "", new()), new RecordPaths("", new()),
            new CreateService(new(), false, false), new UpdateService(new(), true, false), new RemoveService(""),
            new CompareService(new()), new PlaceService(new()), new Restore(new() { Stack = "{name}" }, "", "", ""),
        ];
        Assert.That(
            writes.Select(write => write.GetType()).Distinct(),
            Is.EquivalentTo(typeof(ObjectWrite).Assembly.GetTypes().Where(type => type.IsSealed && type.IsAssignableTo(typeof(ObjectWrite)))));
        // RoutePermissionTests keeps this table equal to the routes.
        var table = File.ReadLines(Path.Combine(SourceTree.RootDirectory, "Orchestrator.Tests/Testdata/permissions/api.txt"))
            .Select(line => string.Join(' ', line.Replace("{id}", "{name}", StringComparison.Ordinal).Split(' ', StringSplitOptions.RemoveEmptyEntries).Take(4)));
        Assert.That(writes.Select(write => $"{write.Route.Line} {write.Route.Permission}").Distinct(), Is.SubsetOf(table.ToList()));
        Assert.That(writes.Where(write => write is not Restore).Select(write => write.Route.Permission).Distinct(), Is.EquivalentTo(ObjectWrite.Permissions));
    }

    [Test]
    [Category("Slow")]
    public async Task A_write_has_the_status_effect_and_audit_entry_of_its_own_route(
        [Values("admin", "operator", "deployer:blue", "releaser:blue", "reviewer:blue", "viewer:blue")] string role)
    {
        // The other roles admit the enclosing request, and let the planner read.
        var user = await Host.CreateUserAsync("ann", role, "releaser:default", "viewer:*");
        foreach (var request in Requests)
        {
            var direct = await ObserveAsync(() => SendAsync(user, request));
            Assert.That(direct.Status, role == "admin" ? Is.EqualTo(200) : Is.AnyOf(200, 403), request.Line);
            var planned = await ObserveAsync(() => DeployAsync(user, request.Part));
            Assert.That((planned.Status, planned.State), Is.EqualTo((direct.Status, direct.State)), request.Line);
            if (direct.Status == 200 || planned.Audit.Length > 0) // the planner may refuse before it lists any write
                Assert.That(planned.Audit, Is.EqualTo(direct.Audit), request.Line);
        }
    }

    [Test]
    public async Task The_leader_performs_a_deferred_removal_only_for_a_caller_who_may_remove([Values("deployer:blue", "releaser:blue")] string role)
    {
        var user = await Host.CreateUserAsync("ann", role, "releaser:default", "viewer:*");
        var unchanged = await ObserveAsync(() => Task.FromResult(403));
        foreach (var removal in Requests.Where(request => request.Body is null))
        {
            var expected = role == "releaser:blue" ? unchanged : await ObserveAsync(async () =>
            {
                await SendAsync(user, Release);
                return await SendAsync(user, removal);
            });
            var planned = await ObserveAsync(() => DeployAsync(user, Release.Part, removal.Part));
            Assert.That((planned.Status, planned.State), Is.EqualTo((expected.Status, expected.State)), removal.Line);
        }
    }

    [Test]
    public async Task Pruning_and_the_check_of_an_optional_removal_need_the_permission_to_remove()
    {
        var user = await Host.CreateUserAsync("ann", "releaser:blue", "viewer:blue");
        var before = Host.State.Index;
        var pruning = Expect(403, await user.PostAsync(InBlue($"{Stack}/deploy"), $"{{\"Prune\":true,{Desired(Release.Part)[1..]}"));
        Assert.That(pruning.Body, Does.Contain("removing service shop_old"));
        var check = await user.PostAsync(InBlue(Check), """{"Requests":[{"Action":"remove service","Name":"shop_old","Optional":true}]}""");
        Assert.That((int?)check.Json["Results"]![0]!["Status"], Is.EqualTo(403));
        await Host.CompleteDeploymentsAsync();
        Assert.That(Host.State.Index, Is.EqualTo(before));
    }

    [TestCase("update:service", true)]
    [TestCase("plan:service", false)]
    public async Task Only_a_caller_who_may_update_services_binds_paths(string permission, bool isBound)
    {
        await Host.CreateRoleAsync("creator", "create:service", "use:host-mount", permission);
        var user = await Host.CreateUserAsync("ann", "creator:*", "viewer:*");
        var response = Expect(200, await user.PostAsync(InBlue($"{Stack}/deploy"), """
            {"ResolveImages":"never","BoundPaths":{"Local":true,"Paths":{"/srv/a":"./a"}},"Namespaces":[{"Services":[{"Spec":{"Name":"new",
             "TaskTemplate":{"ContainerSpec":{"Image":"app:2","Mounts":[{"Type":"bind","Source":"/srv/a","Target":"/a"}]}}}}]}]}
            """));
        Assert.That(response.Body.Contains("is not bound to a node, so", StringComparison.Ordinal), Is.EqualTo(!isBound));
        Assert.That(PathCopies.All(Host.State).Any(copy => copy.HostPath!.Name == "./a"), Is.EqualTo(isBound));
    }

    [Test]
    public async Task A_rollback_needs_the_permission_of_each_removal()
    {
        Expect(200, await Host.PostAsync(InBlue($"{Stack}/deploy"), Desired(Listed("", "Services", "new", Spec("new")).Part)));
        await Host.CompleteDeploymentsAsync();
        await Host.CreateRoleAsync("reverter", "rollback:service", "update:service");
        var user = await Host.CreateUserAsync("ann", "reverter:blue");
        var before = Host.State.Index;
        var response = Expect(403, await user.PostAsync(InBlue($"{Stack}/rollback?to=1"), ""));
        Assert.That(response.Message, Does.Contain("delete service").And.Contain("the rollback removes new"));
        Assert.That(Host.State.Index, Is.EqualTo(before));
    }

    [Test]
    public async Task A_desired_stack_reveals_nothing_of_another_namespace([Values("plan", "deploy")] string verb)
    {
        var user = await Host.CreateUserAsync("ann", "deployer:default");
        var before = Host.State.Index;
        foreach (var part in (string[])[$"\"Services\":[{{\"Spec\":{Spec("shop_web")}}}]", Owned("YQ==")])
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
        var user = await Host.CreateUserAsync("ann", "viewer:blue", "reviewer:blue");
        var response = Expect(403, await user.PostAsync($"/ns/blue{Stack}/plan", Desired(Owned(guess))));
        Assert.That(response.Message, Does.Contain("update secret"));
        var withDriver = $$"""
            "Secrets":[{"Name":"old","Spec":{"Name":"old","Driver":{"Name":"x"} },"Equivalent":{"Data":"{{guess}}"} }]
            """;
        Assert.That((await user.PostAsync($"/ns/blue{Stack}/plan", Desired(withDriver))).Message, Does.Contain("update secret"));
    }

    [Test]
    public async Task A_backup_policy_without_a_name_is_not_that_of_the_cluster()
    {
        var user = await Host.CreateUserAsync("ann", "deployer:blue", "releaser:default");
        var policy = Policy.Replace("\"shop_data\",\"Stack\":\"shop\"", "\"\",\"Passphrase\":\"a passphrase that is long enough\"", StringComparison.Ordinal);
        var response = Expect(400, await user.PostAsync(InBlue($"{Stack}/deploy"), Desired(Listed("", "BackupPolicies", "", policy).Part)));
        Assert.That(response.Body, Does.Contain("Name is required"));
    }

    [Test]
    public async Task A_denied_removal_does_not_release_a_domain()
    {
        var user = await Host.CreateUserAsync("ann", "releaser:blue", "releaser:default", "viewer:*");
        var update = Release.Part.Replace(Owner, $"{Owner},\"swarmnet.domain\":\"a.test\"", StringComparison.Ordinal);
        var before = Host.State.Index;
        Assert.That(await DeployAsync(user, update, Requests[^1].Part), Is.EqualTo(409));
        Assert.That(Host.State.Index, Is.EqualTo(before));
    }

    [Test]
    public async Task The_check_of_a_removal_reveals_nothing_of_another_namespace()
    {
        const string Body = """{"Requests":[{"Action":"remove service","Namespace":"blue","Name":"shop_old","Optional":true}]}""";
        var user = await Host.CreateUserAsync("ann", "deployer:default");
        var absent = await user.PostAsync(Check, Body.Replace("blue", "void", StringComparison.Ordinal));
        var present = await user.PostAsync(Check, Body);
        Assert.That(present.Body.Replace("blue", "void", StringComparison.Ordinal), Is.EqualTo(absent.Body));
    }

    private static Request[] FileRequests(string kind, string list) =>
    [
        Listed($"POST /{kind}s/create", list, "new", FileSpec("new", "Yg==")),
        Listed($"POST /{kind}s/old/update", list, "old", FileSpec("old", "YQ==", ",\"a\":\"b\"")),
        Listed($"POST /{kind}s/old/versions", list, "old", FileSpec("old", "Yg==")),
        Removed($"DELETE /{kind}s/old", kind),
    ];

    private static Request Listed(string line, string list, string name, string spec) =>
        new(line, spec, $"\"{list}\":[{{\"Name\":\"{name}\",\"Spec\":{spec}}}]");

    private static Request Removed(string line, string kind) =>
        new(line, Body: null, $"\"Removals\":[{{\"Kind\":\"{kind}\",\"Name\":\"{line.Split('/')[^1]}\"}}]");

    private static string FileSpec(string name, string data, string labels = "") =>
        $$"""{"Name":"{{name}}","Data":"{{data}}","Labels":{ {{Owner}}{{labels}} } }""";

    private static string Spec(string name) =>
        $$"""{"Name":"{{name}}","Labels":{ {{Owner}} },"TaskTemplate":{"ContainerSpec":{"Image":"app:2"} } }""";

    private static string NameSpec(string name, string target) =>
        $$"""{"Name":"{{name}}","Labels":{ {{Owner}} },"Network":"shop_default","ExternalName":"{{target}}"}""";

    private static string Desired(params string[] parts) =>
        $$"""{"ResolveImages":"never","Namespaces":[{"Name":"blue",{{string.Join(',', parts)}} }]}""";

    private static string Owned(string data) => Listed("", "Secrets", "old", FileSpec("old", data)).Part;

    private static string InBlue(string path) => $"/ns/blue{path}";

    private static async Task<int> DeployAsync(TestUser user, params string[] parts) =>
        (await user.PostAsync($"/ns/default{Stack}/deploy", Desired(parts))).Status;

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
            .Where(entry => ((string)entry!["Request"]!).Split('/')[^1] != "deploy")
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

    /// <param name="Part">the members of a desired namespace that lead to the same write</param>
    private sealed record Request(string Line, string? Body, string Part);
}
