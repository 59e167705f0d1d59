using System.Text.RegularExpressions;
using Orchestrator.Control;
using Orchestrator.Control.Stacks;
using Orchestrator.Control.Store;
using Orchestrator.Core.Names;
using Orchestrator.Tests.Support.CommandLine;
using Orchestrator.Tests.Unit.Volumes;

namespace Orchestrator.Tests.Unit.Convergence;

/// <summary>Commands that wait for the managers' verdict. The cluster works while the command sleeps.</summary>
/// <remarks>The image selects a task's behaviour: <c>crash:4</c> fails after 4 s, and <c>exit:4</c> completes.</remarks>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class VerdictTests
{
    private const string Create = "service create --no-resolve-image --name web";
    private const string Deploy = "stack deploy --resolve-image never shop";
    private const string MonitorNote = "are ready, but the timeout ended before the monitor period";
    private const string Source = "services: {web: {image: app, volumes: ['./src:/app']}}";

    private readonly string _project = Directory.CreateTempSubdirectory("swarmnet-verdicts-").FullName;
    private readonly HashSet<TaskId> _endedLogs = [];
    private CommandCluster _commands = null!;
    private bool _volumesHaveData;
    private bool _tasksStart = true;

    private ControlPlane Plane => _commands.Cluster.Plane;

    [SetUp]
    public async Task StartAsync()
    {
        _commands = await CommandCluster.StartAsync();
        _commands.RunsTasks = false;
    }

    [TearDown]
    public async Task StopAsync()
    {
        await _commands.DisposeAsync();
        Directory.Delete(_project, recursive: true);
    }

    [TestCase("app", 0, 1.5, 2.5, "verify: service web converged")]
    [TestCase("--update-monitor 15s app", 0, 15, 16, "verify: waiting for the monitor period to end")]
    [TestCase("--update-monitor 15s --restart-delay 1s crash:4", 6, 12, 20, "service web: its tasks have crashed 3 times in a row")]
    [TestCase("--update-monitor 15s --timeout 12s crash:4", 6, 12, 13, "has not converged within 12s")]
    [TestCase("--update-monitor 10m --timeout 5s app", 0, 5, 6, MonitorNote)]
    [TestCase("--update-monitor 10m --timeout 1s app", 6, 1, 2, "has not converged within 1s")]
    [TestCase("--restart-delay 1s --timeout 15s crash:0", 6, 15, 16, "crash loop: 3 failures in a row")]
    [TestCase("--replicas 2 --restart-condition none crash:0", 6, 0, 1, "2 of 2 tasks failed and will not be restarted")]
    [TestCase("--restart-condition none exit:1", 0, 1, 2, "verify: service web completed")]
    [TestCase("--replicas 0 app", 0, 0, 0, "verify: service web converged")]
    [TestCase("--mode global app", 0, 1.5, 2.5, "3 out of 3 tasks")]
    [TestCase("--mode global --constraint node.id==none app", 0, 0, 2, "0 out of 0 tasks")]
    [TestCase("--mode replicated-job exit:5", 0, 5, 6, "verify: service web completed")]
    [TestCase("--mode replicated-job --restart-condition none crash:1", 6, 1, 2, "service web: the job run failed: ")]
    [TestCase("--mode replicated-job --schedule '0 5 * * *' app", 0, 0, 0, "the first run is scheduled for")]
    public Task A_creation_ends_with_the_verdict(string flags, int exitCode, double from, double to, string text) =>
        ExpectAsync($"{Create} {flags}", exitCode, from, to, text);

    [Test]
    public async Task A_timeout_after_a_crash_states_the_cause_once()
    {
        const string Stack = "services: {web: {image: 'crash:1', deploy: {restart_policy: {delay: 1m}}}}";
        var output = (await RunAsync($"{Deploy} --timeout 10s", Stack, exitCode: 6)).Error;
        Assert.That(Regex.Count(output[output.IndexOf("Error: stack shop has not converged", StringComparison.Ordinal)..], "non-zero exit"), Is.EqualTo(1), output);
    }

    [Test]
    public async Task A_failed_migration_is_one_error_with_its_cause_once_and_one_command([Values] bool isFirst)
    {
        const string Stack = """
            services:
              migrate: {image: 'MIGRATION', restart: 'no'}
              web: &app {image: 'app:VERSION', depends_on: {migrate: {condition: service_completed_successfully}}}
              worker: *app
            """;
        if (!isFirst)
            await RunAsync(Deploy, Stack.Replace("MIGRATION", "exit:1").Replace("VERSION", "1"));
        var output = (await RunAsync(Deploy, Stack.Replace("MIGRATION", "crash:1").Replace("VERSION", "2"), exitCode: 6)).Error;
        var cause = Plane.State.Tasks.Values.First(task => task.Status.State == TaskState.Failed).Status.Error;
        Assert.That((Regex.Count(output, "Error: service shop_migrate"), Regex.Count(output, "Error: ")), Is.EqualTo((1, 1)), output);
        Assert.That(Regex.Count(output, Regex.Escape(cause)), Is.EqualTo(1), output);
        Assert.That(
            Regex.Matches(output, "swarmnet .*").Select(match => match.Value),
            isFirst ? Is.Empty : Is.EqualTo(["swarmnet stack rollback shop"]), output);
    }

    [Test]
    public async Task A_run_of_a_scheduled_job_is_awaited()
    {
        await RunAsync($"{Create} --mode replicated-job --schedule '0 5 * * *' exit:5");
        await ExpectAsync("service run web", 0, 5, 6, "verify: service web completed");
    }

    [Test]
    public async Task Scaling_monitors_only_the_tasks_that_it_adds()
    {
        await RunAsync($"{Create} --replicas 2 --update-monitor 12s app");
        Plane.Report(Plane.State.Tasks.Values.Single(task => task.Slot == 1), TaskState.Failed);
        Work(seconds: 8);
        await ExpectAsync("service scale web=2", 0, 0, 0, "converged");
        await ExpectAsync("service scale web=3", 0, 12, 13, "converged");
        await ExpectAsync("service scale --timeout 5s web=4", 0, 5, 6, MonitorNote);
        await ExpectAsync("service scale web=0", 0, 0, 1, "converged");
    }

    [Test]
    public async Task Scaling_down_does_not_wait_for_a_down_node()
    {
        await RunAsync($"{Create} --exclusive app");
        Plane.SetNodeState(Plane.State.Tasks.Values.Single().NodeId!.Value.Value, NodeState.Down);
        await ExpectAsync("service scale --timeout 9s web=0", 0, 0, 1, "converged");
    }

    [Test]
    public async Task Only_scaling_waits_for_the_replicas_beside_a_canary()
    {
        await RunAsync($"{Create} --replicas 2 --update-canary 1 app");
        await ExpectAsync("service update --no-resolve-image --image app:2 web", 0, 5, 8, "waiting for promotion");
        _tasksStart = false;
        await ExpectAsync("service scale --timeout 9s web=3", 6, 9, 10, "has not converged");
        await ExpectAsync("service update --label-add a=b web", 0, 0, 0, "waiting for promotion");
        _tasksStart = true;
        await ExpectAsync("service scale web=4", 0, 0.1, 1, "waiting for promotion");
        await ExpectAsync("service abort web", 0, 0, 20, "converged");
    }

    [TestCase("pause", "service web: the update is paused: update paused due to")]
    [TestCase("rollback", "service web was rolled back: ")]
    public async Task A_failed_update_fails_the_command(string action, string error)
    {
        await RunAsync($"{Create} --update-failure-action {action} app");
        await ExpectAsync("service update --no-resolve-image --image crash:2 web", 6, 2, 60, error);
    }

    [TestCase("", 0, MonitorNote)]
    [TestCase("--prune", 6, "has not converged within 9s")]
    public async Task A_timeout_during_the_monitor_period_fails_only_a_deployment_with_work_left(
        string flag, int exitCode, string text)
    {
        await RunAsync(Deploy, "services: {old: {image: app}}");
        await ExpectAsync(
            $"{Deploy} --timeout 9s {flag}", exitCode, 9, 10, text,
            "services: {web: {image: 'app:2', deploy: {update_config: {monitor: 10m}}}}");
    }

    [Test]
    public async Task The_history_shows_that_a_repeated_deployment_has_failed()
    {
        const string compose = "services: {web: {image: 'crash:60', deploy: {restart_policy: {condition: none}}}}";
        await RunAsync(Deploy, compose);
        Work(seconds: 60);
        await ExpectAsync(Deploy, 6, 0, 1, "1 of 1 tasks failed", compose);
        Assert.That(await StatusesAsync(), Is.EqualTo("failed"));
    }

    [Test]
    public async Task The_leader_fails_a_deployment_whose_files_do_not_reach_their_volume()
    {
        await DeployCodeAsync("old");
        _volumesHaveData = true;
        await DeployCodeAsync("new", "--detach");
        Work(seconds: 20);
        Assert.That(await StatusesAsync(), Is.EqualTo("deployed failed"));

        var diff = await RunAsync("stack diff --resolve-image never shop", Source);
        Assert.That(diff.Error, Does.Contain("Warning: tasks do not have the local files of their project paths"));
        var repeated = await RunAsync(Deploy, Source, exitCode: 6);
        Assert.That(repeated.Error, Does.Contain("Error: tasks do not have the local files")
            .And.Contain(UploadNames.PopulateHint).And.Not.Contain("up to date"));

        File.Delete(Path.Join(_project, "src", "code")); // one of the hint's remedies
        Assert.That((await RunAsync(Deploy, Source)).Error, Does.Contain($"Warning: shop_web: {UploadNames.NotApplied}"));
        Assert.That(await StatusesAsync(), Is.EqualTo("deployed deployed"));
    }

    [Test]
    public async Task The_leader_fails_a_rollback_whose_files_do_not_reach_their_volume()
    {
        await DeployCodeAsync("old");
        await DeployCodeAsync("new");
        _volumesHaveData = true;
        var rollback = await RunAsync("stack rollback shop", exitCode: 6);
        Assert.That(rollback.Error, Does.Contain("do not have the earlier files").And.Contain(UploadNames.PopulateHint));
        Assert.That(await StatusesAsync(), Is.EqualTo("deployed deployed failed"));
    }

    [TestCase("app", "web.1 keeps running until its replacement is running")]
    [TestCase("--update-order stop-first app", "web.1 stops first, as soon as its replacement is prepared")]
    [TestCase("-d --mode replicated-job app", "web.1 can run to completion until the deadline")]
    [TestCase("--constraint node.id==a app", "web.1 keeps running; its replacement is waiting: no suitable node")]
    public async Task A_drain_prints_the_rule_that_keeps_a_task(string flags, string reason)
    {
        _commands.Cluster.Set(Availability.Pause, "b", "c");
        await RunAsync($"{Create} {flags}");
        Work(seconds: 2);
        Plane.ChangeNode("b", node => node with { Spec = node.Spec with { Availability = Availability.Active } });
        _tasksStart = false;
        var drain = await RunAsync("node drain --deadline 3s a");
        Assert.That(drain.Error, Does.Contain(reason).And.EndWith("no tasks remain on the node\n"));
    }

    [Test]
    public async Task A_drain_that_a_budget_blocks_fails_unless_it_has_a_deadline()
    {
        await RunAsync($"{Create} --constraint node.id==a --max-unavailable 0 --mount type=volume,source=data,target=/d app");
        await ExpectAsync("node drain a", 1, 70, 72, "the drain is not complete: task web.1 keeps running, because ");
        await ExpectAsync("node drain --deadline 150s a", 0, 78, 82, "no tasks remain on the node");
    }

    private Task<CliOutcome> DeployCodeAsync(string code, string flag = "", int exitCode = 0)
    {
        File.WriteAllText(Path.Join(Directory.CreateDirectory(Path.Join(_project, "src")).FullName, "code"), code);
        return RunAsync($"{Deploy} {flag}", Source, exitCode);
    }

    private async Task<string> StatusesAsync() => string.Join(
        ' ', (await _commands.Host.GetAsync("/swarmnet/v1/stacks/shop/revisions")).Json.AsArray().Select(item => (string?)item!["Status"]));

    private async Task ExpectAsync(string line, int exitCode, double from, double to, string text, string compose = "")
    {
        var start = Plane.Now;
        var outcome = await RunAsync(line, compose, exitCode);
        Assert.That(outcome.Error, Does.Contain(text));
        Assert.That((Plane.Now - start).TotalSeconds, Is.InRange(from, to), $"{line}\n{outcome.Error}");
    }

    private async Task<CliOutcome> RunAsync(string line, string compose = "", int exitCode = 0)
    {
        File.WriteAllText(Path.Join(_project, "compose.yaml"), compose);
        _commands.ChangeClient = context => context.WithHostPaths() with
        {
            Folder = _project, ReadFile = File.ReadAllBytes, Clock = new SkippingClock { OnSleep = Step },
        };
        var outcome = await _commands.RunAsync(line);
        Assert.That(outcome.ExitCode, Is.EqualTo(exitCode), $"{line}\n{outcome.Error}");
        return outcome;
    }

    private void Work(int seconds)
    {
        for (var second = 0; second < seconds; second++)
            Step(TimeSpan.FromSeconds(1));
    }

    private void Step(TimeSpan duration)
    {
        Plane.Settle();
        foreach (var task in Plane.State.Tasks.Values.Where(task => task.Status.State.HoldsResources()))
            if (Plane.State.Node(task.NodeId) is { IsDown: false })
                Report(task);
        Plane.Settle();
        foreach (var task in Plane.State.Tasks.Values.Where(task => _endedLogs.Add(task.Id)))
            _commands.Host.Logs.End(task.Id); // or else reading a failed task's output would take until its timeout
        foreach (var part in new DeploymentController().Decide(new ReconcileContext(Plane.State, Plane.Now, Plane.Ids), "/shop").Parts)
            Plane.Apply([.. part.Changes]);
        Plane.Advance(duration);
    }

    private void Report(ServiceTask task)
    {
        var image = Plane.State.SpecOf(task).Template.Container.Image.Split(':');
        if (!task.IsDesiredToRun())
            Plane.Report(task, TaskState.Shutdown);
        else if (task.Status.State == TaskState.Running)
        {
            if (image is ["crash" or "exit", var seconds] && Plane.Now - task.RunningSince >= TimeSpan.FromSeconds(Convert.ToInt32(seconds, null)))
                Plane.Report(task, image[0] == "crash" ? TaskState.Failed : TaskState.Complete, image[0] == "crash" ? "task: non-zero exit (1)" : "");
        }
        else if (_tasksStart)
        {
            Plane.Report(task, task.MayStart ? TaskState.Running : TaskState.Ready);
            if (_volumesHaveData && Plane.State.Task(task.Id) is { Status.State: TaskState.Running } started)
                Plane.Apply(Change.Update(started with
                {
                    Status = started.Status with { Notice = $"{UploadNames.NotApplied} to /app", HasUnappliedUploads = true },
                }));
        }
    }
}
