using Orchestrator.Control.Store;

namespace Orchestrator.Tests.Unit.Deployments;

/// <summary>A service without <c>restart</c> in a file that states no semantics. A slow version keeps running.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class SetupStepTests
{
    private const string Repeats = "^1( 1)+$";

    private OneShotRig _rig = null!;

    [SetUp]
    public async Task StartAsync() => _rig = await OneShotRig.StartAsync();

    [TearDown]
    public async Task StopAsync() => await _rig.DisposeAsync();

    [Test]
    public async Task A_first_run_that_exits_with_0_finishes_the_service()
    {
        await DeployAsync(1);
        Assert.That(_rig.Runs, Is.EqualTo("1"));
        Assert.That(await _rig.SucceedAsync("service ls"), Does.Match("shop_migrate .* completed\n"));
        Assert.That(_rig.Problems, Is.Empty);
    }

    [Test]
    public async Task Only_a_deployment_that_changes_the_step_repeats_it()
    {
        await DeployAsync(1);
        Assert.That(await DeployAsync(1), Does.Contain("The stack is up to date"));
        await _rig.SucceedAsync("stack diff --resolve-image never shop", File(1));
        Assert.That(await DeployAsync(2), Does.Contain("shop_migrate runs: its image has changed"));
        await DeployAsync(2);
        Assert.That((_rig.Runs, _rig.Outcomes), Is.EqualTo(("1 2", "Succeeded Succeeded")));
    }

    [Test]
    public async Task A_rollback_repeats_no_version_and_neither_does_a_later_label()
    {
        await DeployAsync(1);
        await DeployAsync(2);
        await _rig.SucceedAsync("stack rollback -d shop");
        await _rig.SucceedAsync("service update -d --label-add a=b shop_migrate");
        Assert.That((_rig.Runs, _rig.Outcomes), Is.EqualTo(("1 2", "Succeeded Succeeded Succeeded")));
    }

    [TestCase("service update -d --force shop_migrate"), TestCase("service run -d shop_migrate")]
    [TestCase("service scale -d shop_migrate=2")]
    public async Task A_command_on_the_step_runs_it_once_more(string command)
    {
        await DeployAsync(1);
        await _rig.SucceedAsync(command);
        Assert.That(_rig.Runs, Is.EqualTo("1 1"));
        Assert.That(_rig.Problems, Is.Empty);
    }

    [Test]
    public async Task Each_replica_runs_once()
    {
        await DeployAsync(1, "scale: 3");
        await DeployAsync(1, "scale: 3");
        Assert.That(_rig.Runs, Is.EqualTo("1 1 1"));
    }

    [Test]
    public async Task A_rotation_does_not_repeat_the_step()
    {
        await _rig.DeployAsync(File(1, "secrets: [key]") + "\nsecrets: {key: {content: one} }");
        await _rig.SucceedAsync("secret update shop_key /srv/shop/compose.yaml", "two");
        Assert.That(_rig.Runs, Is.EqualTo("1"));
    }

    [Test]
    public async Task A_step_that_fails_at_first_is_retried_until_it_completes()
    {
        _rig.Failing.Add("1");
        await DeployAsync(1);
        var failures = _rig.Runs;
        _rig.Failing.Clear();
        for (var round = 0; round < 4; round++)
            _rig.Run();
        Assert.That(_rig.State.TasksOf(_rig.Migration.Id).Values.Count(task => task.Status.State == TaskState.Complete), Is.EqualTo(1));
        Assert.That(failures, Does.Match(Repeats));
        Assert.That(_rig.Problems, Has.None.EqualTo("service/shop_migrate"));
    }

    [TestCase("service_started"), TestCase("service_healthy")]
    public async Task A_dependent_starts_after_the_step_has_finished(string condition)
    {
        await DeployAsync(1);
        await _rig.DeployAsync(
            $"services: {{migrate: {{image: 'app:1'}}, web: {{image: 'app:1', depends_on: {{migrate: {{condition: {condition} }} }} }} }}");
        Assert.That((_rig.Runs, _rig.Site), Is.EqualTo(("1", "1")));
    }

    [TestCase("restart: always"), TestCase("deploy: {replicas: 1}"), TestCase("ports: ['80']"), TestCase("expose: [80]")]
    [TestCase("healthcheck: {test: 'true'}"), TestCase("", "x-swarmnet-semantics: swarm")]
    public async Task Any_other_service_is_restarted(string keys, string top = "")
    {
        await _rig.DeployAsync($"{top}\n{File(1, keys)}");
        Assert.That(_rig.Runs, Does.Match(Repeats));
    }

    [Test]
    public async Task A_stored_service_keeps_its_restarts()
    {
        await _rig.DeployAsync($"x-swarmnet-semantics: swarm\n{File(1)}");
        await DeployAsync(1);
        var runs = _rig.Runs;
        _rig.Run();
        Assert.That(_rig.Runs, Is.Not.EqualTo(runs));
    }

    [Test]
    public async Task A_finished_service_is_restarted_once_its_file_says_so()
    {
        await DeployAsync(1);
        await DeployAsync(1, "restart: always");
        Assert.That(_rig.Runs, Does.Match("^1 1( 1)+$"));
    }

    [Test]
    public async Task A_client_that_writes_back_the_defaults_does_not_repeat_the_step()
    {
        await DeployAsync(1);
        var (spec, defaults) = (_rig.Migration.Spec, new ResolvedDefaults());
        Assert.That(SpecDefaults.RemoveEchoed(SpecDefaults.Insert(spec), spec, SpecDefaults.Insert(spec), defaults).Template.Restart, Is.Null);
    }

    [TestCase(4, "^1$"), TestCase(60, "^1 1( 1)+$")]
    public async Task A_worker_that_renews_itself_is_restarted_even_after_a_short_later_run(int minutes, string runs)
    {
        _rig.Slow.Add("1");
        await DeployAsync(1);
        _rig.Plane.Advance(TimeSpan.FromMinutes(minutes));
        _rig.Slow.Clear();
        _rig.Run();
        Assert.That(_rig.Runs, Does.Match(runs));
    }

    [TestCase(4, "^1 2$"), TestCase(60, "^1 2 2( 2)+$")]
    public async Task A_long_run_of_a_later_version_makes_the_step_a_server(int minutes, string runs)
    {
        await DeployAsync(1);
        _rig.Plane.Advance(TimeSpan.FromHours(1));
        _rig.Slow.Add("2");
        await DeployAsync(2);
        _rig.Plane.Advance(TimeSpan.FromMinutes(minutes));
        _rig.Slow.Clear();
        _rig.Run();
        Assert.That(_rig.Runs, Does.Match(runs));
        Assert.That((await _rig.SucceedAsync("service ls")).Contains("completed", StringComparison.Ordinal), Is.EqualTo(minutes < 5));
    }

    [Test]
    public async Task A_first_run_that_ends_after_its_deployment_is_reported_for_an_hour([Values] bool statesRestart)
    {
        _rig.Slow.Add("1");
        await DeployAsync(1);
        _rig.Slow.Clear();
        _rig.Run();
        Assert.That(_rig.Problems, Has.One.StartsWith("job"));

        if (statesRestart)
            await DeployAsync(1, "restart: on-failure");
        else
            _rig.Plane.Advance(TimeSpan.FromHours(1));
        Assert.That(_rig.Problems, Is.Empty);
    }

    [Test]
    public async Task A_later_write_to_the_task_of_a_finished_step_does_not_repeat_it()
    {
        await DeployAsync(1);
        _rig.Plane.Advance(TimeSpan.FromHours(1));
        var task = _rig.State.TasksOf(_rig.Migration.Id).Values.Single();
        _rig.Plane.Apply(Change.Update(task with { Meta = task.Meta.Touched(_rig.Plane.Now) }));
        _rig.Run();
        Assert.That(_rig.Runs, Is.EqualTo("1"));
    }

    [Test]
    public async Task An_update_of_a_running_service_to_a_version_that_exits_fails()
    {
        _rig.Slow.Add("1");
        await DeployAsync(1);
        await DeployAsync(2);
        Assert.That(_rig.Outcomes, Is.EqualTo("Succeeded Failed"));
    }

    [Test]
    public async Task An_exit_with_0_after_a_signal_or_a_shutdown_does_not_finish_the_service([Values] bool isShutdown)
    {
        _rig.Slow.Add("1");
        await DeployAsync(1);
        var task = _rig.State.TasksOf(_rig.Migration.Id).Values.Single();
        var status = isShutdown
            ? (task.Status with { State = TaskState.Failed }).WithError("shutdown", TaskError.Of(TaskErrorKind.EngineEvent))
            : task.Status with { State = TaskState.Complete, WasSignaled = true };
        _rig.Plane.Apply(Change.Update(task with { Status = status }));
        _rig.Run();
        _rig.Slow.Clear();
        _rig.Run();
        Assert.That(_rig.Runs, Is.EqualTo("1 1"));
    }

    private static string File(int version, string keys = "") => $"services: {{migrate: {{image: 'app:{version}', {keys} }} }}";

    private Task<string> DeployAsync(int version, string keys = "") => _rig.DeployAsync(File(version, keys));
}
