using Orchestrator.Control;
using Orchestrator.Control.Gateway;
using Orchestrator.Control.Stacks;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Problems;
using Orchestrator.Tests.Unit.Builders;
using Orchestrator.Tests.Unit.Volumes;

namespace Orchestrator.Tests.Unit.Deployments;

/// <summary>Detached commands against the real API, and the leader's decisions with agents that a test scripts.</summary>
public sealed class DeploymentOutcomeTests
{
    private const string AfterMigration = "depends_on: {migrate: {condition: service_completed_successfully}}";

    private CommandCluster _commands = null!;

    /// <summary>Tasks of these images fail, or stay in their start. Those of <c>migrate</c> run until a test ends them.</summary>
    private HashSet<string> _crashing = [], _starting = [], _completing = [];

    private TaskId? _slowToStop;

    private ControlPlane Plane => _commands.Cluster.Plane;

    private StateSnapshot State => Plane.State.In("");

    private string Outcomes => string.Join(' ', new StackRevisions(State, "shop").All.Select(one => one.Deployment!.State));

    [SetUp]
    public async Task StartAsync()
    {
        _commands = await CommandCluster.StartAsync();
        (_commands.RunsTasks, _crashing, _starting, _completing, _slowToStop) = (false, [], [], [], null);
    }

    [TearDown]
    public async Task StopAsync() => await _commands.DisposeAsync();

    [Test]
    public async Task Identical_submissions_share_one_deployment()
    {
        await DeployAsync("web: {image: 'web:1'}");
        await DeployAsync("web: {image: 'web:1'}");
        Run(10);
        Assert.That(Outcomes, Is.EqualTo("Succeeded"));
    }

    [TestCase(5, 1), TestCase(25, 3)]
    public async Task A_burst_of_changes_is_recorded_at_its_end_and_every_ten_seconds(int seconds, int expected)
    {
        var (controller, before, records) = (new DeploymentController(), Plane.State, 0);
        for (var step = 0; step < (seconds + 2) * 4; step++)
        {
            if (step < seconds * 4)
                await _commands.SucceedAsync($"service create -d --no-resolve-image --name shop_{step} -l {StackLabels.Namespace}=shop web");
            _ = controller.KeysOf(new(Plane.State, StateDifference.Between(before, Plane.State)), before).ToList();
            before = Plane.State;
            foreach (var part in controller.Decide(new ReconcileContext(before, Plane.Now, Plane.Ids), "/shop").Parts)
            {
                Plane.Apply([.. part.Changes]);
                records++;
            }
            Plane.Advance(TimeSpan.FromMilliseconds(250));
        }
        Assert.That((records, new StackRevisions(State, "shop").HasExternalChanges), Is.EqualTo((expected, false)));
    }

    [Test]
    public async Task A_deployment_is_planned_again_if_a_service_that_it_keeps_is_pruned_meanwhile()
    {
        await DeployAsync("web: {image: 'web:1'}, cache: {image: cache}");
        Run(10);
        await DeployAsync("web: {image: 'web:2'}");
        var incoming = new StackRevision { Stack = "shop", Deployment = new() { Services = ["shop_web", "shop_cache"] } };
        var planned = new Transaction { Changes = DeploymentLifecycle.Start(new(State, Plane.Now, Plane.Ids), incoming).Changes };
        Assert.That(StateStore.After(Plane.State, planned, out _), Is.Not.Null);
        Plane.Apply([Change.Delete(State.ServiceNamed("shop_cache")!)]);
        Assert.That(StateStore.After(Plane.State, planned, out _), Is.Null);
    }

    [Test]
    public async Task A_deployment_that_joins_one_of_a_single_service_is_planned_again_after_that_of_another()
    {
        const string Single = "stack deploy -d --resolve-image never shop";
        await DeployAsync("web: {image: 'web:1'}, cache: {image: 'cache:1'}");
        Run(10);
        await _commands.SucceedAsync($"{Single} web", "services: {web: {image: 'web:2'}, cache: {image: 'cache:1'}}");
        var incoming = new StackRevision { Stack = "shop", Deployment = new() { Services = ["shop_web", "shop_cache"] } };
        var planned = new Transaction { Changes = DeploymentLifecycle.Start(new(State, Plane.Now, Plane.Ids), incoming).Changes };
        Assert.That(StateStore.After(Plane.State, planned, out _), Is.Not.Null);
        await _commands.SucceedAsync($"{Single} cache", "services: {web: {image: 'web:2'}, cache: {image: 'cache:2'}}");
        Assert.That(StateStore.After(Plane.State, planned, out _), Is.Null);
    }

    [Test]
    public async Task A_superseded_deployment_prunes_nothing()
    {
        await DeployAsync("web: {image: 'web:1'}, cache: {image: cache}");
        Run(10);
        _starting.Add("web:2");
        await DeployAsync("web: {image: 'web:2'}");
        Run(10);
        await DeployAsync("web: {image: 'web:3'}, cache: {image: cache}");
        Run(20);
        Assert.That((Outcomes, State.ServiceNamed("shop_cache")?.Revision), Is.EqualTo(("Succeeded Superseded Succeeded", 1)));
    }

    [Test]
    public async Task A_crash_loop_fails_the_deployment_only_after_the_other_services_have_started()
    {
        (_crashing, _starting) = (["worker:1"], ["db:1"]);
        await DeployAsync("db: {image: 'db:1'}, worker: {image: 'worker:1'}");
        Run(60);
        Assert.That(Outcomes, Is.EqualTo("Running"));
        _starting.Clear();
        Run(300);
        Assert.That(Outcomes, Is.EqualTo("Failed"));
    }

    [Test]
    public async Task A_changed_migration_must_complete_although_no_other_service_has_changed()
    {
        foreach (var version in (int[])[1, 2])
        {
            await DeployAsync($"migrate: {{image: 'migrate:{version}'}}, web: {{image: web, {AfterMigration}}}");
            Run(30);
            Assert.That(Outcomes, Does.EndWith("Running"));
            CompleteMigration();
            Assert.That(Outcomes, Does.EndWith("Succeeded"));
        }
    }

    [Test]
    public async Task A_running_migration_outlives_a_deployment_and_its_rollback([Values] bool rollsBack)
    {
        await StartSecondMigrationAsync();
        if (rollsBack)
            await _commands.SucceedAsync("stack rollback -d shop");
        Assert.That(await DeployAsync(Version(3)), Does.Contain("service update --force shop_migrate"));
        Run(30);
        Assert.That(RunningImages("migrate"), Is.EqualTo(["migrate:2"]));
        CompleteMigration();
        Assert.That(RunningImages("migrate"), Is.EqualTo(["migrate:3"]));
    }

    [Test]
    public async Task The_rollback_of_a_failed_migration_releases_no_direct_or_indirect_dependent()
    {
        await DeployAsync(WithWorker(1));
        Run(5);
        CompleteMigration();
        _crashing = ["migrate:2"];
        await DeployAsync(WithWorker(2));
        Run(30);
        await _commands.SucceedAsync("service rollback -d shop_migrate");
        Run(10);
        CompleteMigration();
        Assert.That(RunningImages("web").Concat(RunningImages("worker")), Is.EqualTo(["web:1", "worker:1"]));

        static string WithWorker(int number) => $"{Version(number)}, worker: {{image: 'worker:{number}', depends_on: [web]}}";
    }

    [Test]
    public async Task A_release_that_was_rolled_back_repeats_its_migration()
    {
        await StartSecondMigrationAsync();
        CompleteMigration();
        await _commands.SucceedAsync("stack rollback -d shop");
        Run(30);
        await DeployAsync(Version(2));
        Run(10);
        Assert.That(RunningImages("migrate").Concat(RunningImages("web")), Is.EqualTo(["migrate:2", "web:1"]));
    }

    [Test]
    public async Task A_rollback_does_not_start_the_held_run_of_the_failed_release()
    {
        await DeployAsync(WithCron(1));
        Run(5);
        CompleteMigration();
        _crashing = ["migrate:2"];
        await DeployAsync(WithCron(2));
        Run(70);
        await _commands.SucceedAsync("stack rollback -d shop");
        Run(5);
        Assert.That(State.TasksOf(_commands.IdOf("cron")).Values.Where(task => task.Status.State == TaskState.Complete).Select(ImageOf),
            Is.Not.Empty.And.All.EqualTo("cron:1"));

        static string WithCron(int number) => $"{Version(number)}, cron: {{image: 'cron:{number}', {AfterMigration}, "
            + "deploy: {mode: replicated-job, labels: {swarmnet.schedule: '* * * * *'}}}";
    }

    [Test]
    public async Task A_rotation_repeats_no_migration_after_a_rollback_to_the_previous_release()
    {
        await _commands.SucceedAsync("secret create key /srv/shop/compose.yaml", "one");
        foreach (var number in (int[])[1, 2])
        {
            var services = Version(number).Replace("{image", "{secrets: [key], image", StringComparison.Ordinal);
            await DeployAsync($"{services}}}\nsecrets: {{key: {{external: true}}");
            Run(10);
            CompleteMigration();
        }
        _completing.Add("migrate:2");
        await _commands.SucceedAsync("secret update key /srv/shop/compose.yaml", "two");
        Run(30);
        _completing.Clear();
        Plane.Apply([.. StackHistorySync.RecordChanges(new ReconcileContext(State, Plane.Now, Plane.Ids), "shop")]);
        await _commands.SucceedAsync("stack rollback -d shop");
        Run(30);
        await _commands.SucceedAsync("secret update key /srv/shop/compose.yaml", "three");
        Run(30);
        Assert.That(RunningImages("migrate").Concat(RunningImages("web")), Is.EqualTo(["web:1"]));
    }

    [Test]
    public async Task A_failed_migration_holds_a_service_that_awaits_an_unchanged_step_after_it()
    {
        await DeployAsync(Chain(1));
        Run(5);
        CompleteMigration();
        Plane.Report(Plane.Running(_commands.IdOf("seed")).Single(), TaskState.Complete);
        Run(20);
        _crashing = ["migrate:2"];
        await DeployAsync(Chain(2));
        Run(30);
        Assert.That(RunningImages("web"), Is.EqualTo(["web:1"]));

        static string Chain(int number) => $"migrate: {{image: 'migrate:{number}'}}, seed: {{image: seed, {AfterMigration}}}, "
            + $"web: {{image: 'web:{number}', {AfterMigration.Replace("migrate", "seed", StringComparison.Ordinal)}}}";
    }

    [Test]
    public async Task An_update_of_the_database_waits_for_its_migration()
    {
        await DeployAsync($"db: {{image: 'db:1'}}, migrate: {{image: migrate, depends_on: [db]}}, web: {{image: web, {AfterMigration}}}");
        Run(10);
        await _commands.SucceedAsync("service update -d --no-resolve-image --image db:2 shop_db");
        Run(20);
        Assert.That(RunningImages("db"), Is.EqualTo(["db:1"]));
        CompleteMigration();
        Assert.That(RunningImages("db"), Is.EqualTo(["db:2"]));
    }

    [Test]
    public async Task A_drain_lets_a_migration_finish_and_does_not_repeat_it()
    {
        await DeployAsync(Version(1));
        Run(5);
        var task = Plane.Running(_commands.IdOf("migrate")).Single();
        Plane.ChangeNode(task.NodeId!.Value.Value, node => node with { Spec = node.Spec with { Availability = Availability.Drain } });
        Run(10);
        CompleteMigration();
        Assert.That(State.TasksOf(task.ServiceId).Values.Select(one => one.Id), Is.EqualTo([task.Id]));
    }

    [Test]
    public async Task A_backup_or_a_move_waits_for_a_migration()
    {
        await DeployAsync($"migrate: {{image: migrate, volumes: ['data:/data']}}, web: {{image: web, {AfterMigration}}}}}\nvolumes: {{data: ");
        Run(5);
        Assert.That(VolumeLocks.JobUsing(State, State.Volumes.Values)?.ServiceId, Is.EqualTo(_commands.IdOf("migrate")));
    }

    [Test]
    public async Task A_migration_does_not_inherit_the_health_check_of_its_image()
    {
        await DeployAsync(Version(1));
        Run(5);
        var task = Plane.Running(_commands.IdOf("migrate")).Single();
        Assert.That(_commands.Cluster.AssignmentOf(task).Template.Container.Health?.Test, Is.EqualTo(["NONE"]));
    }

    [Test]
    public async Task A_rollback_abandons_a_migration_that_waits_for_its_predecessor()
    {
        await StartSecondMigrationAsync();
        await DeployAsync(Version(3));
        Run(10);
        await _commands.SucceedAsync("stack rollback -d shop");
        CompleteMigration();
        Assert.That(RunningImages("migrate"), Has.No.Member("migrate:3"));
    }

    [Test]
    public async Task A_rollback_ends_the_retries_of_a_running_migration()
    {
        static string Retried(int number) => Version(number).Replace("migrate: {image", "migrate: {restart: on-failure, image", StringComparison.Ordinal);
        await DeployAsync(Retried(1));
        Run(5);
        CompleteMigration();
        await DeployAsync(Retried(2));
        Run(10);
        var attempt = Plane.Running(_commands.IdOf("migrate")).Single();
        await _commands.SucceedAsync("stack rollback -d shop");
        Run(10);
        Assert.That(Plane.Running(attempt.ServiceId).Single().Id, Is.EqualTo(attempt.Id));
        Plane.Report(attempt, TaskState.Failed);
        Run(60);
        Assert.That((RunningImages("migrate"), RunningImages("web")), Is.EqualTo((Array.Empty<string>(), (string[])["web:1"])));
        Assert.That(Outcomes, Does.EndWith("Succeeded"));
        await DeployAsync(Retried(2));
        Run(10);
        Assert.That(RunningImages("migrate"), Is.EqualTo(["migrate:2"]));
    }

    [TestCase("restart: on-failure"), TestCase("deploy: {mode: replicated-job}")]
    [TestCase("deploy: {update_config: {failure_action: rollback}, restart_policy: {condition: on-failure}}")]
    public async Task A_failing_migration_never_falls_back_and_stops_after_a_rollback(string settings)
    {
        string Release(int number) => Version(number).Replace("migrate: {image", $"migrate: {{{settings}, image", StringComparison.Ordinal);
        IEnumerable<ServiceTask> Attempts() => State.TasksOf(_commands.IdOf("migrate")).Values;
        await DeployAsync(Release(1));
        (_completing, _crashing) = (["migrate:1"], ["migrate:2"]);
        Run(20);
        var first = Attempts().Single().Id;
        await DeployAsync(Release(2));
        Run(20);
        await _commands.SucceedAsync("stack rollback -d shop");
        var started = Attempts().Where(task => task.MayStart).Select(task => task.Id).ToList();
        Run(120);
        Assert.That(Attempts().Where(task => task.Id != first).Select(ImageOf), Is.Not.Empty.And.All.EqualTo("migrate:2"));
        Assert.That(Attempts().Where(task => task.Status.State is TaskState.Running or TaskState.Failed).Select(task => task.Id), Is.SubsetOf(started));
        Assert.That(Outcomes, Does.EndWith("Succeeded"));
        (_completing, _crashing) = (["migrate:2"], []);
        await DeployAsync(Release(2));
        Run(120);
        Assert.That(RunningImages("web"), Is.EqualTo(["web:2"]));
    }

    [Test]
    public async Task A_service_that_was_rolled_back_takes_no_route_when_it_is_scaled()
    {
        await DeployAsync($"{Site("web", "web:1", "a.test=80,a.test/shop=80")}, {Site("api", "api:1", "b.test=80", action: "rollback")}");
        Run(10);
        _crashing.Add("api:2");
        await DeployAsync($"{Site("web", "web:1", "a.test=80")}, {Site("api", "api:2", "b.test=80,a.test/shop=80", action: "rollback")}");
        Run(40);
        await _commands.SucceedAsync("service scale -d shop_api=2");
        Run(20);
        foreach (var task in Plane.Running(_commands.IdOf("api")))
            Plane.Apply(Change.Update(task with { Status = task.Status with { Detected = new() { Listening = [80] } } }));
        Run(20);
        Assert.That(State.ServiceNamed("shop_api")!.PendingRoutes, Is.EqualTo(["a.test/shop"]));
    }

    [Test]
    public async Task An_automatic_rollback_undoes_a_swap_of_a_domain_and_its_redirect()
    {
        static string Web(int version, string host, string other) => $"web: {{image: 'web:{version}', deploy: {{update_config: "
            + $"{{failure_action: rollback}}, labels: {{swarmnet.domain: {host}=80, swarmnet.domain.redirect: {other}={host}}}}}}}";
        await DeployAsync(Web(1, "a.test", "www.a.test"));
        Run(10);
        _crashing.Add("web:2");
        await DeployAsync(Web(2, "www.a.test", "a.test"));
        Run(40);
        Assert.That(GatewayOptions.Domains.Of(State.ServiceNamed("shop_web")!.Spec).Select(route => route.Host), Is.EqualTo(["a.test"]));
    }

    [Test]
    public async Task A_second_rollback_says_that_it_undoes_the_first()
    {
        foreach (var image in (string[])["web:1", "web:2"])
        {
            await DeployAsync($"web: {{image: '{image}'}}");
            Run(20);
        }
        Assert.That(await _commands.SucceedAsync("stack rollback -d shop"), Does.Not.Contain("last rollback replaced"));
        Run(20);
        Assert.That(await _commands.SucceedAsync("stack rollback -d shop"), Does.Contain("last rollback replaced"));
    }

    [Test]
    public async Task A_rotation_does_not_supersede_a_deployment()
    {
        Plane.AddVersion("key");
        _starting.Add("web:1");
        await _commands.SucceedAsync(
            "stack deploy -d --resolve-image never shop", "{secrets: {key: {external: true}}, services: {web: {image: 'web:1', secrets: [key]}}}");
        Run(3);
        Plane.AddVersion("key");
        Run(15);
        _starting.Clear();
        Run(30);
        Assert.That(Outcomes, Does.StartWith("Succeeded"));
    }

    [Test]
    public async Task A_new_image_outside_a_deployment_names_the_skipped_migration()
    {
        await DeployAsync($"migrate: {{image: 'app:1'}}, web: {{image: 'app:1', {AfterMigration}}}");
        Run(5);
        CompleteMigration();
        Assert.That(await _commands.SucceedAsync("service update -d --no-resolve-image --image app:2 shop_web"), Does.Contain("shop_migrate keeps the earlier image"));
    }

    [Test]
    public async Task A_site_keeps_its_auth_server_until_the_new_one_is_ready()
    {
        static string Protected(string server) => $"{server}: {{image: '{server}:1'}}, web: {{image: web, deploy: {{labels: "
            + $"{{swarmnet.domain: a.test=80, swarmnet.domain.forward-auth: 'http://{server}:80/ok'}}}}}}";
        string Server() => GatewayOptions.AuthAddressesOf(EffectiveSpecs.Of(Plane.State, State.ServiceNamed("shop_web")!).Labels).Single().Name;
        await DeployAsync(Protected("sso"));
        Run(20);
        _starting.Add("auth:1");
        await DeployAsync(Protected("auth"));
        Run(20);
        Assert.That((Server(), AuthServers.IsServer(Plane.State, _commands.IdOf("sso"))), Is.EqualTo(("shop_sso", true)));
        Assert.That(TargetPorts.Expected(Plane.State, State.ServiceNamed("shop_auth")!).Single(), Is.EqualTo(80), "it must listen to be ready");
        _starting.Clear();
        Run(1);
        Assert.That(Server(), Is.EqualTo("shop_auth"));
    }

    [Test]
    public async Task A_site_with_a_network_sidecar_stops_first()
    {
        static string Site(int number) => $"web: {{image: 'web:{number}', deploy: {{labels: {{swarmnet.domain: a.test=80}}}}}}, "
            + "proxy: {image: proxy, network_mode: 'service:web'}";
        await DeployAsync(Site(1));
        Run(20);
        _starting.Add("web:2");
        await DeployAsync(Site(2));
        Run(10);
        var joined = Plane.Running(_commands.IdOf("proxy")).Single().Allocation!.Shared.Single().TaskId;
        Assert.That(ImageOf(State.Task(joined)!), Is.EqualTo("web:2"));
    }

    [Test]
    public async Task Min_ready_seconds_keeps_the_old_pod()
    {
        await DeployWorkloadAsync("web:1", "minReadySeconds: 40");
        await DeployWorkloadAsync("web:2", "minReadySeconds: 40");
        Assert.That(RunningImages("web"), Is.EquivalentTo(["web:1", "web:2"]));
        Run(40);
        Assert.That(RunningImages("web"), Is.EqualTo(["web:2"]));
    }

    [Test]
    public async Task Recreate_starts_no_pod_until_all_old_ones_have_stopped()
    {
        const string Recreate = "replicas: 2, strategy: {type: Recreate}";
        await DeployWorkloadAsync("web:1", Recreate);
        _slowToStop = Plane.Running(_commands.IdOf("web"))[0].Id;
        await DeployWorkloadAsync("web:2", Recreate);
        Assert.That(RunningImages("web"), Is.Empty);
        _slowToStop = null;
        Run(5);
        Assert.That(RunningImages("web"), Is.EqualTo(["web:2", "web:2"]));
    }

    [Test]
    public async Task A_pod_with_two_containers_restarts_in_place_and_names_its_peer()
    {
        await DeployWorkloadAsync("web:1", "replicas: 1", ", {name: pool, image: pool}");
        var assignment = _commands.Cluster.AssignmentOf(Plane.Running(_commands.IdOf("web")).Single());
        Assert.That(assignment.InPlaceRestart, Is.Not.Null);
        Assert.That(assignment.ServiceLabels[WorkloadLabels.Peers], Is.EqualTo("pool"));
    }

    [TestCase("web: {image: web, restart: 'no', healthcheck: {test: [CMD, 'true']}}", "stays down once it is unhealthy")]
    [TestCase("web: {image: web, command: 'sh -c \"printf a\\nb\"'}", "lose their backslash")]
    public async Task A_difference_from_Compose_gets_a_warning(string services, string warning)
    {
        Assert.That(await DeployAsync("web: {image: web}"), Does.Not.Contain(warning));
        Assert.That(await DeployAsync(services), Does.Contain(warning));
    }

    [Test]
    public async Task A_container_name_selects_the_network_of_its_service()
    {
        await DeployAsync("vpn: {image: vpn, container_name: tunnel}, app: {image: app, network_mode: 'container:tunnel'}");
        Assert.That(ServiceOptions.NetworkFrom.TextIn(State.ServiceNamed("shop_app")!.Spec), Is.EqualTo("shop_vpn"));
    }

    [Test]
    public async Task An_automatic_rollback_restores_the_routes_and_ports_of_the_old_version()
    {
        await DeployAsync(Site("web", "web:1", "a.test=80"));
        Run(10);
        _crashing.Add("web:2");
        await DeployAsync(Site("web", "web:2", "a.test=90,a.test/api=90", action: "rollback"));
        Run(30);
        Assert.That(Outcomes, Is.EqualTo("Succeeded Failed"));
        Assert.That(GatewayOptions.Domains.TextIn(State.ServiceNamed("shop_web")!.Spec), Is.EqualTo("a.test=80"));
    }

    [Test]
    public async Task A_rollback_waits_for_the_running_migration_and_says_how_to_stop_it()
    {
        await StartSecondMigrationAsync();
        Assert.That(await _commands.SucceedAsync("stack rollback -d shop"), Does.Contain("service rm shop_migrate"));
        Run(30);
        Assert.That(Outcomes, Does.EndWith("Running"));
        CompleteMigration();
        Assert.That(Outcomes, Does.EndWith("Succeeded"));
    }

    [Test]
    public async Task A_direct_update_stops_a_running_migration_only_if_it_is_forced([Values("", "--force ")] string force)
    {
        await StartSecondMigrationAsync();
        await _commands.SucceedAsync($"service update -d --no-resolve-image {force}--image migrate:3 shop_migrate");
        Run(30);
        Assert.That(RunningImages("migrate"), Is.EqualTo([force.Length > 0 ? "migrate:3" : "migrate:2"]));
    }

    [Test]
    public async Task A_rollback_skips_a_revision_with_the_failed_service_of_another_file()
    {
        _crashing.Add("a:2");
        foreach (var services in (string[])["a: {image: 'a:1'}", "a: {image: 'a:2'}", "b: {image: 'b:1'}", "a: {image: 'a:3'}"])
        {
            await _commands.SucceedAsync("stack deploy -d --resolve-image never shop", $"services: {{{services}}}");
            Run(30);
        }
        Assert.That((Outcomes, new StackRevisions(State, "shop").DefaultRollbackTarget), Is.EqualTo(("Succeeded Failed Succeeded Succeeded", 1)));
    }

    [Test]
    public async Task A_repeated_rollback_that_fails_again_restores_the_working_version()
    {
        foreach (var version in (int[])[1, 2])
        {
            await DeployAsync(Site("web", $"web:{version}", "a.test=80"));
            Run(15);
        }
        _crashing.Add("web:1");
        for (var attempt = 0; attempt < 2; attempt++)
        {
            await _commands.SucceedAsync("stack rollback -d shop");
            Run(60);
            Assert.That(RunningImages("web"), Is.EqualTo(["web:2"]), $"attempt {attempt}");
        }
    }

    [Test]
    public async Task A_service_that_replaces_another_is_watched_for_the_monitor_period()
    {
        await DeployAsync("old: {image: 'web:1'}");
        Run(10);
        await DeployAsync("new: {image: 'web:2'}");
        Run(4);
        _crashing.Add("web:2");
        Run(300);
        Assert.That((Outcomes, RunningImages("old").Length), Is.EqualTo(("Succeeded Failed", 1)));
    }

    [Test]
    public async Task A_pruned_site_keeps_its_tasks_although_its_update_was_unfinished()
    {
        await DeployAsync(Site("old", "web:1", "a.test=80"));
        Run(10);
        _starting = ["web:2", "web:3"];
        await DeployAsync(Site("old", "web:2", "a.test=80"));
        await DeployAsync(Site("new", "web:3", "a.test=80"));
        Run(30);
        Assert.That(RunningImages("old"), Is.EqualTo(["web:1"]));
    }

    [Test]
    public async Task A_path_that_moves_to_another_service_stays_protected_until_that_is_ready()
    {
        await DeployAsync(Site("web", "web:1", "a.test=80", $"{RouteOptions.Overrides.Label}: '/admin allow-ip=10.0.0.0/8'"));
        Run(10);
        _starting.Add("admin:1");
        await DeployAsync($"{Site("web", "web:1", "a.test=80")}, {Site("admin", "admin:1", "a.test/admin=80")}");
        Run(30);
        Assert.That(RouteOverrides.LabelsAt(Served("web"), "a.test", "/admin").Keys, Has.Member(GatewayOptions.AllowedClients.Label));
    }

    [Test]
    public async Task Old_tasks_keep_a_route_that_returns_before_another_service_has_taken_it([Values("pause", "rollback")] string action)
    {
        await DeployAsync(Site("web", "web:1", "a.test=80", "swarmnet.domain.allow-ip: 10.0.0.0/8"));
        Run(10);
        _starting.Add("app:1");
        await DeployAsync($"web: {{image: 'web:1'}}, {Site("app", "app:1", "a.test=80")}");
        Run(10);
        _crashing.Add("web:2");
        await DeployAsync($"app: {{image: 'app:1'}}, {Site("web", "web:2", "a.test=90", action: action)}");
        Run(60);

        var own = new BackendRouting(Plane.State, State.Service(_commands.IdOf("web"))!).SpecOf(1);
        Assert.That((GatewayOptions.Domains.TextIn(own), GatewayOptions.AllowedClients.TextIn(own)), Is.EqualTo(("a.test=80", "10.0.0.0/8")));
    }

    [Test]
    public async Task A_version_without_a_domain_serves_a_moving_route_only_on_a_port_on_which_it_listens([Values(80, 90)] int port)
    {
        await DeployAsync(Site("web", "web:1", "a.test=80"));
        Run(10);
        _starting.Add("app:1");
        await DeployAsync($"web: {{image: 'web:2'}}, {Site("app", "app:1", "a.test=80")}");
        Run(30);
        var id = _commands.IdOf("web");
        var task = Plane.Running(id).Single();
        Plane.Apply(Change.Update(task with { Status = task.Status with { Detected = new() { Listening = [port] } } }));

        var own = new BackendRouting(Plane.State, State.Service(id)!).SpecOf(task.Revision);
        Assert.That(
            (GatewayOptions.Domains.TextIn(own), TargetPorts.Infer(Plane.State, State.Service(id)! with { Spec = own }, Plane.State.Task(task.Id)!)),
            Is.EqualTo(port == 80 ? ("a.test=80", 0) : ("a.test", 90)));
    }

    [Test]
    public async Task The_paths_of_the_running_version_outlast_a_broken_one([Values("pause", "rollback")] string action)
    {
        await DeployAsync(Site("web", "web:1", "a.test/app=80"));
        Run(10);
        _crashing.Add("web:2");
        await DeployAsync(Site("web", "web:2", "a.test/v2=80", $"{GatewayOptions.StripPrefix.Label}: 'true'", action));
        Run(60);
        Assert.That(GatewayOptions.Domains.Of(Served("web")).Select(route => route.Path), Has.Member("/app"));
        Assert.That(GatewayOptions.StripPrefix.Of(ServedByRunningTask("web")), Is.False);
    }

    [Test]
    public async Task The_removal_of_an_unfinished_migration_releases_no_update()
    {
        await StartSecondMigrationAsync();
        await _commands.SucceedAsync("service rm shop_migrate");
        Run(30);
        Assert.That(RunningImages("web"), Is.EqualTo(["web:1"]));
    }

    [Test]
    public async Task After_a_failed_migration_the_old_version_returns_from_zero_replicas()
    {
        await FailSecondMigrationAsync(Version);
        foreach (var replicas in new[] { 0, 1 })
        {
            await _commands.SucceedAsync($"service scale -d shop_web={replicas}");
            Run(20);
        }
        Assert.That(RunningImages("web"), Is.EqualTo(["web:1"]));
    }

    [Test]
    public async Task After_a_failed_migration_a_cron_job_runs_its_old_version()
    {
        await FailSecondMigrationAsync(number => $"{Version(number)}, cron: {{image: 'cron:{number}', {AfterMigration}, "
            + "deploy: {mode: replicated-job, labels: {swarmnet.schedule: '* * * * *', swarmnet.schedule.concurrency: replace}}}");
        Run(130);
        var started = State.TasksOf(_commands.IdOf("cron")).Values.Where(task => task is { Desired: TaskState.Complete, MayStart: true });
        Assert.That(started.Select(ImageOf), Is.Not.Empty.And.All.EqualTo("cron:1"));
    }

    [Test]
    public async Task A_secret_rotation_repeats_no_one_shot_that_was_rolled_back_and_releases_no_update([Values] bool isRolledBack)
    {
        await _commands.SucceedAsync("secret create key /srv/shop/compose.yaml", "one");
        _completing.Add("migrate:1");
        _crashing.Add("migrate:2");
        foreach (var number in isRolledBack ? [1, 2] : new[] { 1 })
        {
            await _commands.SucceedAsync("stack deploy -d --resolve-image never shop",
                $"{{secrets: {{key: {{external: true}}}}, services: {{{Version(number).Replace("{image", "{secrets: [key], image", StringComparison.Ordinal)}}}}}");
            Run(30);
        }
        if (isRolledBack)
            await _commands.SucceedAsync("service rollback -d shop_migrate");
        Run(30);
        var runs = State.TasksOf(_commands.IdOf("migrate")).Keys.ToList();

        await _commands.SucceedAsync("secret update key /srv/shop/compose.yaml", "two");
        Run(30);

        Assert.That(State.TasksOf(_commands.IdOf("migrate")).Keys.Except(runs).Count(), Is.EqualTo(isRolledBack ? 0 : 1));
        Assert.That(RunningImages("web"), Is.EqualTo(["web:1"]));
    }

    [Test]
    public async Task A_secret_rotation_names_the_one_shot_that_keeps_the_old_version()
    {
        const string Deploy = "stack deploy -d --resolve-image never shop";
        const string Compose = """
            secrets: {key: {external: true}}
            services: {web: {image: web, secrets: [key]}, render: {image: 'render:1', restart: 'no', secrets: [key]}}
            """;
        await _commands.SucceedAsync("secret create key /srv/shop/compose.yaml", "one");
        _completing.Add("render:1");
        await _commands.SucceedAsync(Deploy, Compose);
        Run(30);
        var runs = State.TasksOf(_commands.IdOf("render")).Keys.ToList();

        var warnings = await _commands.SucceedAsync("secret update key /srv/shop/compose.yaml", "two");
        await _commands.SucceedAsync(Deploy, Compose);
        Run(30);

        Assert.That(warnings, Does.Contain("shop_render keeps an earlier version").And.Not.Contain("shop_web"));
        Assert.That(State.TasksOf(_commands.IdOf("render")).Keys.Except(runs).Count(), Is.EqualTo(1));
    }

    [TestCase(""), TestCase(", seed: {image: 'seed:2', restart: 'no'}")]
    public async Task A_rollback_repeats_no_one_shot(string nextSeed)
    {
        _completing = ["seed:1", "seed:2"];
        await DeployAsync("web: {image: 'web:1'}, seed: {image: 'seed:1', restart: 'no'}");
        Run(30);
        await DeployAsync($"web: {{image: 'web:2'}}{nextSeed}");
        Run(30);

        Assert.That(await _commands.SucceedAsync("stack rollback -d shop"), Does.Contain("shop_seed is not started again"));
        Run(30);

        Assert.That(State.Services.Values.Select(service => service.Spec.Template.Container.Image), Has.Member("web:1").And.No.Member("seed:1"));
    }

    [Test]
    public async Task A_failed_release_leaves_the_old_tasks_their_redirects_and_headers([Values("pause", "rollback")] string action)
    {
        await DeployAsync(Site("web", "web:1", "www.a.test=80", "swarmnet.domain.redirect: a.test", action));
        Run(10);
        _crashing.Add("web:2");
        await DeployAsync(Site("web", "web:2", "a.test=80", $"swarmnet.domain.redirect: www.a.test, {RouteOptions.RequestHeaders.Label}: 'Host: inner'", action));
        Run(60);
        Assert.That(GatewayOptions.Domains.Of(Served("web")).Select(route => route.Host), Is.EqualTo(["www.a.test"]));
        Assert.That(RouteOptions.RequestHeaders.IsSet(ServedByRunningTask("web")), Is.False);
    }

    [Test]
    public async Task A_failed_release_keeps_a_stricter_rule_of_a_path()
    {
        await DeployAsync(Site("web", "web:1", "a.test=80", Rules("/admin")));
        Run(10);
        _crashing.Add("web:2");
        await DeployAsync(Site("web", "web:2", "a.test=80", Rules("/manage")));
        Run(60);
        Assert.That(RouteOverrides.LabelsAt(Served("web"), "a.test", "/admin")[GatewayOptions.AllowedClients.Label], Does.StartWith("192.0.2.1"));

        static string Rules(string path) => $"swarmnet.domain.allow-ip: 192.0.2.0/24, swarmnet.domain.option: '{path} allow-ip=192.0.2.1'";
    }

    [Test]
    public async Task A_published_port_does_not_take_the_domain_from_the_port_that_serves_it()
    {
        await DeployAsync(Site("git", "git", "a.test"));
        Run(10);
        Plane.ChangeTask(Plane.Running(_commands.IdOf("git")).Single().Key,
            task => task with { Status = task.Status with { Detected = new() { Exposed = 80, Listening = [22, 80] } } });

        var outcome = await _commands.RunAsync("service update -d --publish-add 2222:22 shop_git");

        Assert.That(outcome.Error, Does.Contain("would move from port 80"));
    }

    [Test]
    public async Task An_abort_is_in_the_history_and_ends_the_problem([Values] bool wasScaled)
    {
        await PauseFailedUpdateAsync();
        if (wasScaled)
            await ChangeAsync("service scale -d shop_web=2");
        Assert.That(RolloutProblems.Of(Plane.State, Plane.Now).Single().Finding.Detail, Does.Contain("is paused"));

        await ChangeAsync("service abort -d shop_web");

        Assert.That(RolloutProblems.Of(Plane.State, Plane.Now), Is.Empty);
        Assert.That(await HistoryAsync(), Does.Match(@"\d \* .* external +.*web:2.*web:1"));
    }

    [Test]
    public async Task Scaling_during_a_paused_update_is_not_listed_as_failed()
    {
        await PauseFailedUpdateAsync();
        await ChangeAsync("service scale -d shop_web=2");
        Assert.That(await HistoryAsync(), Does.Match(@"(?s)3 \* [^\n]* external .*\n2 [^\n]* failed "));
        Assert.That(new StackRevisions(State, "shop").DefaultRollbackTarget, Is.EqualTo(1));

        _crashing.Add("web:3");
        await ChangeAsync("service update -d --no-resolve-image --image web:3 shop_web");
        Assert.That(await HistoryAsync(), Does.Match(@"4 \* .* failed "));
    }

    [Test]
    public async Task A_drain_stops_a_database_after_its_dependents()
    {
        await _commands.SucceedAsync("stack deploy -d --resolve-image never shop", """
            volumes: {data: {}}
            services:
              db: {image: db, volumes: ['data:/data']}
              worker: {image: worker, volumes: ['data:/data:ro'], depends_on: [db]}
            """);
        _commands.Cluster.Run();
        Run(10);
        var (database, worker) = (Plane.Running(_commands.IdOf("db")).Single(), Plane.Running(_commands.IdOf("worker")).Single());
        _slowToStop = worker.Id;
        Plane.ChangeNode(database.NodeId!.Value.Value, node => node with { Spec = node.Spec with { Availability = Availability.Drain } });

        Run(10);
        Assert.That((State.Task(worker.Id)!.Desired, State.Task(database.Id)!.Desired), Is.EqualTo((TaskState.Shutdown, TaskState.Running)));
        _slowToStop = null;
        Run(5);
        Assert.That(Plane.Running(_commands.IdOf("db")), Is.Empty);
    }

    [Test]
    public async Task A_volume_with_driver_options_keeps_its_tasks_on_the_nodes_that_have_it()
    {
        const string Stack = "{services: {web: {image: web, volumes: ['share:/data']}}, volumes: {share: {external: true}}}";
        _commands.Cluster.AddToEngine("c", "share", isLocal: false);
        await _commands.SucceedAsync("stack deploy -d --resolve-image never shop", Stack);
        Run(10);
        Assert.That(_commands.Cluster.NodesOf(_commands.IdOf("web")), Is.EqualTo("c"));

        Plane.ChangeNode("c", node => node with { Spec = node.Spec with { Availability = Availability.Drain } });
        Run(90);
        Assert.That(_commands.Cluster.NodesOf(_commands.IdOf("web")), Is.Empty);
    }

    [TestCase("", "Failed"), TestCase("swarmnet.ready.tcp: '80'", "Running")]
    public async Task A_new_site_that_does_not_listen_fails_at_the_deadline_unless_a_probe_decides(string probe, string outcome)
    {
        const string Error = "not ready: the task listens on 127.0.0.1:80, but its domain needs 0.0.0.0:80";
        _starting.Add("web:1");
        await DeployAsync(Site("web", "web:1", "shop.test=80", $"swarmnet.update-deadline: 1m, {probe}"));
        Run(10);
        var id = _commands.IdOf("web");
        Plane.ChangeTask(
            Plane.Wanted(id).Single().Key,
            task => task with { Status = task.Status.WithError(Error, new() { Kind = TaskErrorKind.NotReady }) });
        Run(50);
        Assert.That(Outcomes, Is.EqualTo("Running"));
        Run(20);
        Assert.That(Outcomes, Is.EqualTo(outcome));
        var verdict = ServiceVerdict.Of(new(State, Plane.Now, Plane.Ids), State.Service(id)!);
        Assert.That(verdict.Stage, Is.EqualTo(outcome == "Failed" ? RolloutStage.Failed : RolloutStage.Pending));
        Assert.That(verdict.Reason, outcome == "Failed" ? Does.EndWith(Error) : Is.Empty);
    }

    private async Task<string> HistoryAsync() => (await _commands.RunAsync("stack history shop")).Out;

    private async Task PauseFailedUpdateAsync()
    {
        const string Pausing = "deploy: {update_config: {failure_action: pause}}";
        await DeployAsync($"web: {{image: 'web:1', {Pausing}}}");
        Run(10);
        _crashing.Add("web:2");
        await DeployAsync($"web: {{image: 'web:2', {Pausing}}}");
        Run(30);
    }

    /// <summary>Runs a command outside a deployment, and records its change as the leader would.</summary>
    private async Task ChangeAsync(string line)
    {
        await _commands.SucceedAsync(line);
        if (StackHistorySync.RecordChanges(new(State, Plane.Now, Plane.Ids), "shop") is { IsEmpty: false } changes)
            Plane.Apply([.. changes]);
        Run(60);
    }

    private async Task FailSecondMigrationAsync(Func<int, string> version)
    {
        _completing.Add("migrate:1");
        _crashing.Add("migrate:2");
        await DeployAsync(version(1));
        Run(20);
        await DeployAsync(version(2));
        Run(20);
    }

    private static string Site(string name, string image, string domains, string labels = "", string action = "pause") =>
        $"{name}: {{image: '{image}', deploy: {{update_config: {{failure_action: {action}}}, labels: {{swarmnet.domain: '{domains}', {labels}}}}}}}";

    private ServiceSpec Served(string name) => new BackendRouting(Plane.State, State.Service(_commands.IdOf(name))!).Union.Spec;

    private ServiceSpec ServedByRunningTask(string name) => new BackendRouting(Plane.State, State.Service(_commands.IdOf(name))!)
        .SpecOf(Plane.Running(_commands.IdOf(name)).Min(task => task.Revision));

    private async Task StartSecondMigrationAsync()
    {
        await DeployAsync(Version(1));
        Run(5);
        CompleteMigration();
        await DeployAsync(Version(2));
        Run(10);
    }

    private static string Version(int number) => $"migrate: {{image: 'migrate:{number}'}}, web: {{image: 'web:{number}', {AfterMigration}}}";

    private Task<string> DeployAsync(string services) =>
        _commands.SucceedAsync("stack deploy -d --prune --resolve-image never shop", $"services: {{{services}}}");

    private async Task DeployWorkloadAsync(string image, string settings, string others = "")
    {
        await _commands.SucceedAsync("stack deploy -d --resolve-image never -c compose.yaml shop", $$"""
            apiVersion: apps/v1
            kind: Deployment
            metadata: {name: web}
            spec: { {{settings}}, selector: {matchLabels: {app: web} },
              template: {metadata: {labels: {app: web} }, spec: {containers: [{name: web, image: '{{image}}'}{{others}}]} } }
            """);
        Run(15);
    }

    private string ImageOf(ServiceTask task) => State.SpecOf(task).Template.Container.Image;

    private string[] RunningImages(string name) => [.. Plane.Running(_commands.IdOf(name)).Select(ImageOf)];

    private void CompleteMigration()
    {
        Plane.Report(Plane.Running(_commands.IdOf("migrate")).Single(), TaskState.Complete);
        Run(20);
    }

    private void Run(int seconds)
    {
        for (var second = 0; second < seconds; second++)
        {
            Plane.Settle();
            foreach (var task in Plane.State.Tasks.Values.Where(task => task.Status.State.HoldsResources()))
                Plane.Report(task, task.Desired switch
                {
                    > TaskState.Complete => task.Id == _slowToStop ? TaskState.Running : TaskState.Shutdown,
                    >= TaskState.Running when _completing.Contains(ImageOf(task)) => TaskState.Complete,
                    >= TaskState.Running when _crashing.Contains(ImageOf(task)) => TaskState.Failed,
                    TaskState.Running when _starting.Contains(ImageOf(task)) => TaskState.Starting,
                    _ => task.Desired,
                });
            foreach (var part in new DeploymentController().Decide(new ReconcileContext(Plane.State, Plane.Now, Plane.Ids), "/shop").Parts)
                Plane.Apply([.. part.Changes]);
            Plane.Advance(TimeSpan.FromSeconds(1));
        }
    }
}
