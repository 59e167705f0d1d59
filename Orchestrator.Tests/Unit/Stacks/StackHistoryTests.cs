using System.Text;
using System.Text.Json.Nodes;
using Orchestrator.Client.CommandLine;
using Orchestrator.Control.Images;
using Orchestrator.Control.Services;
using Orchestrator.Control.Stacks;
using Orchestrator.Control.Store;
using Orchestrator.Tests.Unit.Deployments;
using Orchestrator.Tests.Unit.Kubernetes;
using static Orchestrator.Tests.Support.Builders.TestUsers;
using static Orchestrator.Tests.Unit.Kubernetes.ManifestCluster;

namespace Orchestrator.Tests.Unit.Stacks;

/// <summary><c>stack history</c> and <c>stack rollback</c>, against a real API.</summary>
public sealed class StackHistoryTests
{
    private const string Deploy = "stack deploy -d --prune --resolve-image never -c - shop";
    private const string Rollback = "stack rollback -d shop";
    private const string Route = "/swarmnet/v1/stacks/shop";

    private ManifestCluster _cluster = null!;

    private StateSnapshot State => _cluster.State;

    [SetUp]
    public async Task StartAsync() => _cluster = await ManifestCluster.StartAsync();

    [TearDown]
    public async Task StopAsync() => await _cluster.DisposeAsync();

    [Test]
    public async Task A_rollback_restores_services_files_and_networks_and_a_second_one_undoes_it()
    {
        await DeployAsync(1, 2);
        await _cluster.OkAsync("network rm shop_net1");
        Assert.That(await _cluster.OkAsync(Rollback), Is.EqualTo("""
            Rolling back stack shop to revision 1
            Creating network shop_net1
            Updating config shop_page
            Updating secret shop_token
            Updating service shop_web
            Removing service shop_only2
            Creating service shop_only1

            """));
        AssertVersion(1);
        Assert.That(_cluster.Service("shop_web").UpdateStatus!.State, Is.EqualTo(UpdateState.RollbackStarted));
        await _cluster.Host.CompleteDeploymentsAsync();
        var services = State.Services;
        await DeployAsync(1);
        await _cluster.OkAsync($"{Rollback} --to 1");
        await _cluster.Host.CompleteDeploymentsAsync();
        Assert.That(State.Services, Is.SameAs(services));
        Assert.That(await _cluster.OkAsync("stack history shop"), Does.Match(@"3 \* .* rollback to revision 1")
            .And.Contain("~ service shop_web: ContainerSpec.Image: web:1 -> web:2").And.Contain("- service shop_only1"));
        await _cluster.OkAsync(Rollback);
        AssertVersion(2);
    }

    [Test]
    public async Task A_stored_unfinished_revision_is_no_target()
    {
        await DeployAsync(1);
        await _cluster.Host.ApplyAsync(
            Change.Create(new StackRevision { Stack = "shop", Number = 2, Meta = ApiHost.Now(), IsUnfinished = true }));
        await _cluster.OkAsync("service update -d --no-resolve-image --image web:2 shop_web");
        Assert.That(await StatusesAsync(), Is.EqualTo("1 deployed, 2 unfinished"));
        await _cluster.Host.CompleteDeploymentsAsync();
        await _cluster.OkAsync(Rollback);
        await _cluster.Host.CompleteDeploymentsAsync();
        AssertVersion(1);
        Assert.That(await StatusesAsync(), Is.EqualTo("1 deployed, 2 failed, 3 deployed"));
    }

    [Test]
    [Category("Slow")]
    public async Task The_last_successful_deployment_outlives_any_number_of_failed_ones([Values] bool rollsBack, [Values] bool isUntracked)
    {
        await DeployAsync(1);
        for (var version = 2; version <= 14; version++)
        {
            await _cluster.OkAsync(Deploy, Compose(version));
            if (isUntracked)
                await _cluster.Host.ForgetRolloutsAsync();
            var web = _cluster.Service("shop_web");
            var paused = web.UpdateStatus! with { State = UpdateState.Paused, HasFailed = true };
            await _cluster.Host.ApplyAsync(rollsBack
                ? [.. Revisions.RollBack(State, web, "failed", web.Meta.UpdatedAt)]
                : [Change.Update(web with { UpdateStatus = paused })]);
            web = _cluster.Service("shop_web");
            if (rollsBack)
                await _cluster.Host.ApplyAsync(
                    Change.Update(web with { UpdateStatus = web.UpdateStatus! with { State = UpdateState.RollbackCompleted } }));
        }
        Assert.That(await StatusesAsync(), Does.StartWith("1 deployed, 5 failed").And.EndWith("14 failed"));
        await _cluster.OkAsync(Rollback);
        AssertVersion(1);
    }

    [Test]
    public async Task A_rollback_skips_an_untracked_deployment_whose_new_service_never_started([Values] bool recovers)
    {
        await DeployAsync(1, 2);
        await _cluster.Host.ForgetRolloutsAsync();
        await _cluster.Host.AddTaskAsync(_cluster.Service("shop_only2"), 1, TaskState.Failed);
        if (recovers)
            await _cluster.Host.AddTaskAsync(_cluster.Service("shop_only2"), 2, TaskState.Running);
        await DeployAsync(3);
        await _cluster.OkAsync(Rollback);
        AssertVersion(recovers ? 2 : 1);
    }

    [Test]
    public async Task Images_and_versions_are_kept_exactly_as_long_as_a_revision_needs_them()
    {
        for (var version = 1; version <= 12; version++)
        {
            await DeployAsync(version);
            var old = State.Revisions.Values.Where(one => State.Service(one.ServiceId)?.Revision != one.Number);
            await _cluster.Host.ApplyAsync([.. Revisions.Delete(State, [.. old])]);
        }
        Assert.That(State.Secrets.Values.Select(secret => (int)secret.Number), Is.EquivalentTo(Enumerable.Range(3, 10)));
        Assert.That(ImageCatalog.NeededImages(State), Does.Contain("only:3").And.Not.Contain("only:2"));
        Assert.That(await _cluster.RefusedAsync(ExitCode.NotFound, $"{Rollback} --to 2"), Does.Contain("no stored revision 2"));
        await _cluster.OkAsync($"{Rollback} --to 3");
        AssertVersion(3);
    }

    [Test]
    public async Task A_stack_without_history_can_be_rolled_back_after_its_next_deployment()
    {
        await DeployAsync(1);
        await _cluster.Host.ApplyAsync(Change.Delete(State.All(StoredKinds.StackRevisions).Values.Single()));
        Assert.That((await _cluster.RunAsync(Rollback)).Error, Does.Contain("no earlier successful revision"));
        await _cluster.Host.ApplyAsync([.. StackHistorySync.Sync(new(State.In(""), _cluster.Host.Context.Time.GetUtcNow(), IdSource.Secure), "shop")]); // as the leader does
        await _cluster.Host.CompleteDeploymentsAsync();
        await DeployAsync(2);
        Assert.That(await StatusesAsync(), Is.EqualTo("1 external, 2 deployed"));
        await _cluster.OkAsync(Rollback);
        AssertVersion(1);
    }

    [Test]
    public async Task Changes_by_other_commands_become_a_revision_before_they_are_reverted()
    {
        await DeployAsync(1, 2);
        await _cluster.OkAsync("service scale -d shop_web=5");
        Assert.That((await _cluster.RunAsync(Rollback)).Error, Does.Contain("revision 3"));
        Assert.That(_cluster.Service("shop_web").Spec.Mode.Replicas, Is.EqualTo(1));
        AssertVersion(2);
        await _cluster.OkAsync($"{Rollback} --to 3");
        Assert.That(_cluster.Service("shop_web").Spec.Mode.Replicas, Is.EqualTo(5));
    }

    [TestCase("service create -d --no-resolve-image --name shop_only1 a:1", "does not belong to stack shop")]
    [TestCase("service create -d --no-resolve-image --name other -p 9001:80 a:1", "9001")]
    [TestCase("namespace update --quota-tasks 1 default", "quota")]
    public async Task A_refused_rollback_changes_nothing(string obstacle, string reason)
    {
        await DeployAsync(1, 2);
        await _cluster.OkAsync(obstacle);
        var index = State.Index;
        var outcome = await _cluster.RunAsync(Rollback);
        Assert.That(outcome.ExitCode, Is.Not.Zero);
        Assert.That(outcome.Error, Does.Contain("nothing was changed").And.Contain(reason));
        Assert.That(State.Index, Is.EqualTo(index));
    }

    [Test]
    public async Task A_renamed_service_is_removed_before_its_predecessor_mounts_the_volume()
    {
        foreach (var name in new[] { "db", "store" })
            await _cluster.OkAsync(Deploy, $"services: {{ {name}: {{ image: db:1, volumes: ['data:/data'] }} }}\nvolumes: {{ data: }}");
        Assert.That(await _cluster.OkAsync(Rollback), Does.EndWith("Removing service shop_store\nCreating service shop_db\n"));
    }

    [Test]
    public async Task Pruned_secrets_and_service_names_return_and_go_with_the_stack()
    {
        foreach (var name in new[] { "old", "new" })
        {
            await _cluster.OkAsync(Deploy, Manifests(name));
            await _cluster.Host.CompleteDeploymentsAsync();
        }
        Assert.That(_cluster.Secrets(), Is.EqualTo(["shop_new.key"]));
        await _cluster.OkAsync(Rollback);
        await _cluster.Host.CompleteDeploymentsAsync();
        var secret = State.Secrets[_cluster.Service("shop_old").Spec.Template.Container.Secrets.Single().Id.Value];
        Assert.That(Text(secret), Is.EqualTo("old"));
        Assert.That(_cluster.ServiceNames(), Is.EqualTo(["shop_old"]));
        await _cluster.OkAsync("stack rm -d shop");
        Assert.That((State.All(StoredKinds.StackRevisions).Count, State.All(StoredKinds.PrunedFiles).Count), Is.EqualTo((0, 0)));
    }

    [Test]
    public async Task A_Helm_hook_neither_runs_again_nor_holds_back_a_restored_service()
    {
        foreach (var name in new[] { "old", "new" })
            await _cluster.OkAsync(Deploy, Manifests(name) + Object(
                "Job", "migrate, annotations: { helm.sh/hook: 'pre-install,pre-upgrade' }",
                $"spec: {{ template: {{ spec: {{ restartPolicy: Never, containers: [{{ name: a, image: {name} }}] }} }} }}", "batch/v1"));
        Assert.That(await _cluster.OkAsync(Rollback), Does.Not.Contain("migrate"));
        Assert.That(StartGate.ReasonToWait(State, _cluster.Service("shop_old")), Is.Null);
    }

    [Test]
    public async Task A_secret_that_a_user_removed_must_be_created_again()
    {
        await DeployAsync(1);
        await _cluster.OkAsync(Deploy, "services: { other: { image: other:1 } }");
        await _cluster.Host.CompleteDeploymentsAsync();
        await _cluster.OkAsync("secret rm shop_token");
        Assert.That(await _cluster.RefusedAsync(ExitCode.NotFound, Rollback), Does.Contain("secret create shop_token FILE"));
        await _cluster.OkAsync("secret create shop_token -", "hidden1");
        await _cluster.OkAsync(Rollback);
        await _cluster.Host.CompleteDeploymentsAsync();
        AssertVersion(1);
    }

    [Test]
    public async Task The_history_goes_with_the_last_object_or_with_the_namespace()
    {
        await _cluster.OkAsync(Deploy, "services: { web: { image: web:1 } }");
        await _cluster.Host.CompleteDeploymentsAsync();
        await _cluster.OkAsync("service rm shop_web");
        Assert.That(State.All(StoredKinds.StackRevisions), Is.Not.Empty);
        await _cluster.OkAsync("network rm shop_default");
        await _cluster.Host.CreateNamespaceAsync("blue");
        await _cluster.Host.ApplyAsync(
            Change.Create(new StackRevision { Stack = "shop", Namespace = "blue", Number = 1, Meta = ApiHost.Now() }));
        await _cluster.OkAsync("namespace rm blue");
        Assert.That(State.All(StoredKinds.StackRevisions), Is.Empty);
    }

    [Test]
    public async Task A_rollback_needs_the_permissions_of_its_changes_and_reveals_no_secret()
    {
        await DeployAsync(1, 2);
        await _cluster.Host.CreateNamespaceAsync("blue");
        await _cluster.Host.CreateRoleAsync("services", "rollback:service", "update:service");
        var limited = await _cluster.Host.CreateUserAsync("ann", "services:default");
        var stranger = await _cluster.Host.CreateUserAsync("bob", "deployer:blue");
        var deployer = await _cluster.Host.CreateUserAsync("eve", "deployer:default");
        string[] routes = [$"{Route}/plan-rollback", $"{Route}/rollback?to=1"];
        var bodies = Expect(200, await deployer.GetAsync($"{Route}/revisions")).Body;
        foreach (var route in routes)
        {
            Expect(403, await limited.PostAsync(route, ""));
            Expect(404, await stranger.PostAsync(route, ""));
            bodies += Expect(200, await deployer.PostAsync(route, "")).Body;
        }
        Assert.That(bodies, Does.Not.Contain("hidden").And.Not.Contain(Convert.ToBase64String("hidden"u8)));
    }

    [Test]
    public async Task A_rollback_neither_repeats_a_migration_nor_waits_for_it([Values("replicated", "replicated-job")] string mode)
    {
        foreach (var version in (int[])[1, 2])
            await _cluster.OkAsync(Deploy, $$"""
                services:
                  migrate: { image: "web:{{version}}", secrets: [token], deploy: { mode: {{mode}} } }
                  web: { image: "web:{{version}}", depends_on: { migrate: { condition: service_completed_successfully } } }
                secrets: { token: { content: hidden{{version}} } }
                """);
        var lastRun = _cluster.Service("shop_migrate").Job?.LastRun;
        var outcome = await _cluster.RunAsync(Rollback);
        var migration = _cluster.Service("shop_migrate");
        Assert.That((migration.IsHeld, migration.Job?.LastRun), Is.EqualTo((true, lastRun)));
        Assert.That(outcome.Error, Does.Contain("shop_migrate is skipped: a rollback runs no one-shot"));
        var web = _cluster.Service("shop_web");
        Assert.That((web.Spec.Template.Container.Image, StartGate.ReasonToWait(State, web)), Is.EqualTo(("web:1", (string?)null)));
    }

    /// <summary>Each version has a service of its own, and these compete for port 8080.</summary>
    private static string Compose(int version) => $$"""
        services:
          web: { image: "web:{{version}}", secrets: [token], configs: [page] }
          only{{version}}: { image: "only:{{version}}", networks: [net{{version}}], ports: ["8080:80", "{{9000 + version}}:81"] }
        networks: { net{{version}}: {} }
        secrets: { token: { content: hidden{{version}} } }
        configs: { page: { content: page{{version}} } }
        """;

    private static string Manifests(string name) => Secret(name, $"key: {name}") + ServiceFor(name)
        + Deployment(name, container: $"envFrom: [{{ secretRef: {{ name: {name} }} }}]");

    private static string Text(SecretOrConfig file) => Encoding.UTF8.GetString(file.Data.Span);

    private async Task DeployAsync(params int[] versions)
    {
        foreach (var version in versions)
        {
            await _cluster.OkAsync(Deploy, Compose(version));
            await _cluster.Host.CompleteDeploymentsAsync();
        }
    }

    private void AssertVersion(int version)
    {
        Assert.That(
            State.Services.Values.Select(service => service.Spec.Template.Container.Image),
            Is.EquivalentTo([$"web:{version}", $"only:{version}"]));
        var (secret, config) = (State.SecretNamed("shop_token")!, State.ConfigNamed("shop_page")!);
        Assert.That((Text(secret), Text(config)), Is.EqualTo(($"hidden{version}", $"page{version}")));
        var web = _cluster.Service("shop_web").Spec.Template.Container;
        Assert.That((web.Secrets.Single().Id, web.Configs.Single().Id), Is.EqualTo((secret.Id, config.Id)));
    }

    private async Task<string> StatusesAsync() => string.Join(", ", JsonNode
        .Parse(await _cluster.OkAsync("stack history --format json shop"))!.AsArray()
        .Select(revision => $"{revision!["Number"]} {revision["Status"]}"));
}
