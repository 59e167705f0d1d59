using Orchestrator.Control.Store;
using Orchestrator.Manager.Api.Nodes;
using Orchestrator.Tests.Unit.Volumes;

namespace Orchestrator.Tests.Unit.Nodes;

/// <summary>All tasks start on node b, which is then drained.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class DrainedJobTests
{
    private const string Once = "--mode replicated-job --restart-condition none";
    private const string Advice = "swarmnet node drain --deadline 0s b";

    private CommandCluster _shop = null!;

    private VolumeCluster Cluster => _shop.Cluster;

    [SetUp]
    public async Task StartAsync()
    {
        _shop = await CommandCluster.StartAsync();
        _shop.RunsTasks = false;
        Cluster.Set(Availability.Pause, "a", "c");
    }

    [TearDown]
    public async Task StopAsync() => await _shop.DisposeAsync();

    [TestCase(Once, true)]
    [TestCase("--mode global-job --restart-condition none", true)]
    [TestCase("--mode replicated-job --backoff-limit 0", true)]
    [TestCase("--mode replicated-job --schedule '* * * * *' --concurrency forbid", true)]
    [TestCase("--mode replicated-job", false)]
    [TestCase("--mode global-job", false)]
    [TestCase("--mode replicated-job --backoff-limit 1", false)]
    [TestCase("--mode replicated-job --restart-max-attempts 1", false)]
    [TestCase("--restart-condition none", false)]
    public async Task A_drain_waits_only_for_a_job_that_may_not_be_restarted(string flags, bool waits)
    {
        var task = await RunAsync("work", flags);
        Drain();
        Pass(TimeSpan.FromHours(1));
        Assert.That(IsKept(task), Is.EqualTo(waits));
    }

    [TestCase("--restart-max-attempts 1"), TestCase("--backoff-limit 1")]
    public async Task The_last_attempt_is_awaited(string limit)
    {
        var first = await RunAsync("work", $"--mode replicated-job {limit}");
        Cluster.Report(first, TaskState.Failed);
        var last = Start("work");
        Drain();
        Pass(TimeSpan.FromHours(1));
        Assert.That((last.Id == first.Id, IsKept(last)), Is.EqualTo((false, true)));
    }

    [Test]
    public async Task A_job_that_still_waits_for_its_health_check_runs_once()
    {
        var task = await RunAsync("work", Once, TaskState.Starting);
        Drain();
        Pass(TimeSpan.FromHours(1));
        Cluster.Report(task, TaskState.Complete);
        Pass(TimeSpan.FromMinutes(1));
        Assert.That(Cluster.State.Tasks.Values.Select(one => one.Id), Is.EqualTo([task.Id]));
    }

    [TestCase(Once), TestCase("--mode global-job --restart-condition none")]
    public async Task A_stated_deadline_stops_the_job(string flags)
    {
        var task = await RunAsync("work", flags);
        Assert.That(await _shop.SucceedAsync("node drain -d --deadline 10m b"), Does.Not.Contain("waits"));
        Pass(TimeSpan.FromMinutes(9));
        Assert.That(IsKept(task));
        Pass(TimeSpan.FromMinutes(1));
        Assert.That(IsKept(task), Is.False);
    }

    [Test]
    public async Task The_commands_name_the_job_and_a_command_that_ends_the_wait()
    {
        var task = await RunAsync("work", Once);
        Assert.That(await _shop.SucceedAsync("node drain -d b"), Does.Contain("waits for job work").And.Contain(Advice));
        Pass(TimeSpan.FromHours(1));
        Assert.That(await _shop.SucceedAsync("node ps b"), Does.Contain("may not be restarted").And.Contain(Advice));
        Assert.That(DrainDiagnosis.Of(Cluster.State).Single().Fix, Does.Contain(Advice));
        var wait = new Control.Nodes.DrainProgress(new(Cluster.State, Cluster.Plane.Now, Cluster.Plane.Ids), _ => "")
            .WaitFor(Cluster.State.Task(task.Id)!, Cluster.State.Node(task.NodeId)!)!;
        Assert.That((wait.Reason.Contains(Advice, StringComparison.Ordinal), wait.BlockedBy), Is.EqualTo((true, (string?)null)));

        await _shop.SucceedAsync($"{Advice["swarmnet ".Length..]} -d");
        Cluster.Plane.Settle();
        Assert.That(IsKept(task), Is.False);
    }

    [TestCase($"{Once} --depends-on db"), TestCase("--restart-condition on-failure --depends-on db")]
    public async Task A_job_or_migration_keeps_its_database_until_it_has_ended(string flags)
    {
        var database = await RunAsync("db", "--mount src=data,dst=/data");
        var other = await RunAsync("other", "--mount src=files,dst=/data");
        var job = await RunAsync("work", flags);
        if (!job.IsOfJob())
            await _shop.SucceedAsync("service create -d --no-resolve-image --name web --depends-on work:completed app");
        Drain();
        Pass(TimeSpan.FromHours(1));
        Assert.That((IsKept(job), IsKept(database), IsKept(other)), Is.EqualTo((true, true, false)));
        Cluster.Report(job, TaskState.Complete);
        Pass(TimeSpan.FromSeconds(1));
        Assert.That(IsKept(database), Is.False);
    }

    [Test]
    public async Task The_advice_keeps_the_moves_of_a_drain_and_stops_a_job_that_mounts_a_volume()
    {
        const string Command = "node drain --move-volumes --deadline 0s b";
        var task = await RunAsync("work", $"{Once} --mount src=data,dst=/data");
        Assert.That(await _shop.SucceedAsync("node drain -d --move-volumes b"), Does.Contain(Command).And.Contain("all remaining tasks"));
        await _shop.SucceedAsync($"{Command} -d");
        Cluster.Plane.Settle();
        Assert.That(IsKept(task), Is.False);
    }

    [Test]
    public async Task A_job_on_a_node_that_is_down_is_not_awaited()
    {
        var task = await RunAsync("work", Once);
        Drain();
        Cluster.Plane.SetNodeState("b", NodeState.Down);
        Pass(TimeSpan.FromMinutes(2));
        Assert.That(IsKept(task), Is.False);
    }

    private async Task<ServiceTask> RunAsync(string name, string flags, TaskState state = TaskState.Running)
    {
        await _shop.SucceedAsync($"service create -d --no-resolve-image --name {name} {flags} app");
        return Start(name, state);
    }

    private ServiceTask Start(string name, TaskState state = TaskState.Running)
    {
        Pass(TimeSpan.FromMinutes(1));
        Cluster.Report(Find(), TaskState.Ready);
        Cluster.Plane.Settle();
        Cluster.Report(Find(), state);
        Cluster.Plane.Settle();
        return Find();

        ServiceTask Find() => Cluster.State.Tasks.Values.Single(task => task.IsDesiredToRun() && Cluster.State.SpecOf(task).Name == name);
    }

    /// <summary>As Docker's client does.</summary>
    private void Drain()
    {
        Cluster.Plane.ChangeNode("a", node => node with { Spec = node.Spec with { Availability = Availability.Active } });
        Cluster.Plane.ChangeNode("b", node => node with { Spec = node.Spec with { Availability = Availability.Drain } });
    }

    private void Pass(TimeSpan time)
    {
        Cluster.Plane.Settle();
        Cluster.Plane.Advance(time);
        Cluster.Plane.Settle();
    }

    private bool IsKept(ServiceTask task) => Cluster.State.Task(task.Id)?.IsDesiredToRun() == true;
}
