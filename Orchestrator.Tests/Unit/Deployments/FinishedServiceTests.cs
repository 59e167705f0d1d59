using Orchestrator.Control.Services;

namespace Orchestrator.Tests.Unit.Deployments;

/// <summary>A service without <c>restart</c> under Compose's semantics. A slow version is a server.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class FinishedServiceTests
{
    private const string RollBack = "stack rollback -d shop";

    private OneShotRig _rig = null!;

    [SetUp]
    public async Task StartAsync() => _rig = await OneShotRig.StartAsync();

    [TearDown]
    public async Task StopAsync() => await _rig.DisposeAsync();

    [Test]
    public async Task It_runs_once_in_each_deployment()
    {
        await DeployAsync(1);
        Assert.That(await _rig.SucceedAsync("service ls"), Does.Match("shop_migrate .* completed\n"));
        Assert.That(await DeployAsync(1), Does.Contain("shop_migrate runs: its last run has ended"));
        Assert.That((_rig.Runs, _rig.Outcomes), Is.EqualTo(("1 1", "Succeeded Succeeded")));
        Assert.That(_rig.Problems, Is.Empty);
    }

    [Test]
    public async Task Its_next_run_is_a_difference_only_after_a_failure([Values] bool hasFailed)
    {
        if (hasFailed)
            _rig.Failing.Add("1");
        var keys = hasFailed ? "restart: 'no'" : "";
        await DeployAsync(1, keys);
        var diff = await _rig.RunAsync("stack diff --resolve-image never shop", ComposeOf(1, keys));
        Assert.That(diff.ExitCode, Is.EqualTo(hasFailed ? 7 : 0), diff.Out + diff.Error);
    }

    [Test]
    public async Task A_server_is_neither_awaited_nor_restarted_and_is_rolled_back()
    {
        _rig.Slow.UnionWith(["1", "2"]);
        foreach (var version in (int[])[1, 1, 2])
            Assert.That(await DeployAsync(version), Does.Not.Contain("One-shot"));
        await _rig.SucceedAsync(RollBack);
        Assert.That((_rig.Runs, _rig.Outcomes), Is.EqualTo(("1 2 1", "Succeeded Succeeded Succeeded")));
    }

    [Test]
    public async Task A_rollback_starts_a_server_whose_next_version_has_exited()
    {
        _rig.Slow.Add("1");
        await DeployAsync(1);
        await DeployAsync(2);
        await _rig.SucceedAsync(RollBack);
        Assert.That(_rig.Runs, Is.EqualTo("1 2 1"));
    }

    [Test]
    public async Task A_rollback_does_not_repeat_a_completed_version_but_its_files_do()
    {
        await DeployAsync(1);
        await DeployAsync(2);
        Assert.That(await _rig.SucceedAsync(RollBack), Does.Contain("shop_migrate is skipped"));
        Assert.That(_rig.Runs, Is.EqualTo("1 2"));
        await DeployAsync(1);
        Assert.That(_rig.Runs, Is.EqualTo("1 2 1"));
    }

    [TestCase("pause"), TestCase("rollback")]
    public async Task A_failed_update_does_not_return_to_a_completed_version(string action)
    {
        var keys = $"deploy: {{update_config: {{failure_action: {action}}} }}";
        _rig.Failing.Add("2");
        await DeployAsync(1, keys);
        await DeployAsync(2, keys);
        await _rig.SucceedAsync(RollBack);
        Assert.That(_rig.Runs, Does.Match("^1( 2)+$"));
    }

    [Test]
    public async Task A_failed_service_that_is_never_restarted_runs_in_the_next_deployment()
    {
        _rig.Failing.Add("1");
        await DeployAsync(1, "restart: 'no'");
        Assert.That(_rig.Outcomes, Is.EqualTo("Failed"));
        _rig.Failing.Clear();
        await DeployAsync(1, "restart: 'no'");
        Assert.That((_rig.Runs, _rig.Outcomes), Is.EqualTo(("1 1", "Succeeded")));
    }

    [Test]
    public async Task Neither_a_drain_nor_a_lost_node_repeats_it()
    {
        await DeployAsync(1);
        var node = _rig.State.TasksOf(_rig.Migration.Id).Values.Single().NodeId!.Value.Value;
        _rig.Plane.ChangeNode(node, old => old with { Spec = old.Spec with { Availability = Availability.Drain } });
        _rig.Run();
        _rig.Plane.SetNodeState(node, NodeState.Down);
        _rig.Run();
        Assert.That(_rig.Runs, Is.EqualTo("1"));
    }

    [Test]
    public async Task A_service_starts_and_is_updated_although_its_optional_dependency_fails()
    {
        _rig.Failing.UnionWith(["1", "2"]);
        foreach (var version in (string[])["1", "2"])
        {
            await _rig.DeployAsync($$"""
                services:
                  migrate: {image: "app:{{version}}"}
                  web: {image: "app:{{version}}", depends_on: {migrate: {condition: service_completed_successfully, required: false} } }
                """);
            Assert.That(_rig.Site, Is.EqualTo(version));
        }
    }

    [TestCase("compose", "1"), TestCase("swarm", "2")]
    public async Task An_update_waits_for_the_new_task_of_its_dependency(string semantics, string meanwhile)
    {
        await _rig.DeployAsync(File(1));
        _rig.Starting.Add("2");
        await _rig.DeployAsync(File(2));
        Assert.That(_rig.Site, Is.EqualTo(meanwhile));
        _rig.Starting.Clear();
        _rig.Run();
        Assert.That((_rig.Site, _rig.Outcomes), Is.EqualTo(("2", "Succeeded Succeeded")));

        string File(int version)
        {
            _rig.Slow.Add($"{version}");
            return $$"""
                x-swarmnet-semantics: {{semantics}}
                services:
                  migrate: {image: "app:{{version}}"}
                  web: {image: "app:{{version}}", depends_on: {migrate: {condition: service_healthy} } }
                """;
        }
    }

    [Test]
    public async Task A_change_of_a_dependency_replaces_the_service_that_restarts_with_it()
    {
        List<TaskId> tasks = [];
        foreach (var version in (int[])[1, 1, 2])
        {
            _rig.Slow.Add($"{version}");
            await _rig.DeployAsync($$"""
                x-swarmnet-semantics: compose
                services:
                  migrate: {image: "app:{{version}}"}
                  web: {image: "app:1", depends_on: {migrate: {condition: service_started, restart: true} } }
                """);
            tasks.Add(_rig.Plane.Running(_rig.State.ServiceNamed("shop_web")!.Id).Single().Id);
        }
        Assert.That(tasks, Is.EqualTo([tasks[0], tasks[0], tasks[2]]).And.Not.All.EqualTo(tasks[0]));
    }

    [Test]
    public async Task A_deployment_fails_at_the_deadline_if_a_kept_task_stays_unhealthy()
    {
        _rig.Starting.Add("1");
        await DeployAsync(1);
        var task = _rig.State.TasksOf(_rig.Migration.Id).Values.Single();
        var status = task.Status.WithError("not ready: the health check fails", TaskError.Of(TaskErrorKind.NotReady));
        _rig.Plane.Apply(Control.Store.Change.Update(task with { Status = status }));
        _rig.Run();
        Assert.That(_rig.Outcomes, Is.EqualTo("Running"));
        _rig.Plane.Advance(TimeSpan.FromMinutes(10));
        _rig.Run();
        Assert.That(_rig.Outcomes, Is.EqualTo("Failed"));
        Assert.That(_rig.Problems, Does.Contain("service/shop_migrate"));
        Assert.That(FailureCauses.IsKeptUnhealthy(_rig.State, _rig.State.Task(task.Id)!));
    }

    [Test]
    public async Task A_service_gets_the_volumes_of_a_finished_one_until_they_are_replaced()
    {
        await _rig.DeployAsync("""
            services:
              migrate: {image: "app:1", restart: "no", volumes: ["data:/data"]}
              web: {image: "app:1", volumes_from: [migrate], depends_on: {migrate: {condition: service_completed_successfully} } }
            volumes: {data: {}}
            """);
        Assert.That((_rig.Runs, _rig.Site), Is.EqualTo(("1", "1")));
        await _rig.SucceedAsync("service scale -d shop_web=0");
        await _rig.SucceedAsync("volume reset shop_data");
        await _rig.SucceedAsync("service scale -d shop_web=1");
        Assert.That(_rig.Site, Is.Empty);
    }

    [Test]
    public async Task A_rollback_restores_a_removed_service_only_if_it_had_not_finished(
        [Values] bool isServer, [Values("x-swarmnet-semantics: compose", "")] string semantics, [Values] bool updatesSite)
    {
        if (isServer)
            _rig.Slow.Add("1");
        await _rig.DeployAsync($"{semantics}\nservices: {{migrate: {{image: 'app:1'}}, web: {{image: 'app:1'}} }}");
        // With an update, the leader prunes the service later.
        await _rig.DeployAsync($"{semantics}\nservices: {{web: {{image: 'app:{(updatesSite ? 2 : 1)}'}} }}");
        var output = await _rig.SucceedAsync(RollBack);
        Assert.That((_rig.Runs, _rig.Site), Is.EqualTo((isServer ? "1 1" : "1", "1")));
        Assert.That(output.Contains("shop_migrate is not started again", StringComparison.Ordinal), Is.EqualTo(!isServer), output);
    }

    private Task<string> DeployAsync(int version, string keys = "") => _rig.DeployAsync(ComposeOf(version, keys));

    private static string ComposeOf(int version, string keys) =>
        $"x-swarmnet-semantics: compose\nservices: {{migrate: {{image: 'app:{version}', {keys} }} }}";
}
