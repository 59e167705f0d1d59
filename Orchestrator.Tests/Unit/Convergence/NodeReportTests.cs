using Orchestrator.Control.Stacks;
using Orchestrator.Control.Store;
using Orchestrator.Manager.Sessions;

namespace Orchestrator.Tests.Unit.Convergence;

/// <summary>Verdicts follow the leader's clock, and what the nodes have confirmed to it.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class NodeReportTests
{
    private readonly ControlPlane _plane = new();
    private readonly Dictionary<string, DateTimeOffset> _confirmed = [];
    private readonly HashSet<NodeId> _requested = [];
    private ServiceId _id;
    private NodeId _node;

    private Service Service => _plane.State.Service(_id)!;

    private RolloutStage Verdict =>
        ServiceVerdict.Of(new(_plane.State, _plane.Now, _plane.Ids) { Reports = _plane.Reports }, Service).Stage;

    [SetUp]
    public void Start()
    {
        _node = _plane.AddNode("a").Id;
        _plane.Reports = new(_confirmed, node => _requested.Add(node));
        _id = _plane.AddService("web", 1);
        _plane.Converge();
    }

    [Test]
    public void A_task_is_ready_only_after_its_node_has_confirmed_its_run_time()
    {
        Confirm(afterSeconds: 1);
        _plane.Advance(TimeSpan.FromMinutes(1));
        Assert.That(Verdict, Is.EqualTo(RolloutStage.Pending));
        Assert.That(_requested, Is.EqualTo([_node]));
        Confirm(afterSeconds: 0);
        Assert.That(Verdict, Is.EqualTo(RolloutStage.Ready));
    }

    [Test]
    public void A_new_leader_measures_a_recent_start_from_its_election()
    {
        _plane.Advance(TimeSpan.FromSeconds(30)); // its clock is ahead
        _plane.Reports = new(_confirmed, _ => { }) { TermStart = _plane.Now };
        Confirm(afterSeconds: 1);
        Assert.That(Verdict, Is.EqualTo(RolloutStage.Pending));
        Confirm(afterSeconds: 1);
        Assert.That(Verdict, Is.EqualTo(RolloutStage.Ready));
    }

    [TestCase(true, UpdateState.Completed), TestCase(false, UpdateState.Paused)]
    public void An_update_neither_completes_nor_misses_its_deadline_without_a_report(bool starts, UpdateState outcome)
    {
        _plane.Advance(TimeSpan.FromSeconds(1));
        _plane.UpdateService(_id, spec => spec, template: true);
        if (starts)
            _plane.Converge();
        _plane.Settle();
        _plane.Advance(TimeSpan.FromHours(1));
        Assert.That(_plane.Settle(), Is.Not.Null, "the leader checks again");
        Assert.That(Service.UpdateStatus!.State, Is.EqualTo(UpdateState.Updating));
        Confirm(afterSeconds: 0);
        _plane.Settle();
        Assert.That(Service.UpdateStatus!.State, Is.EqualTo(outcome));
    }

    [TestCase(-3600, 1, "pending"), TestCase(3600, 2, "ready")]
    public async Task Another_manager_uses_the_clock_of_the_leader(int leaderIsAhead, int runTime, string expected)
    {
        await using var host = await ApiHost.StartManagerAsync();
        var clock = new FakeTimeProvider();
        var start = clock.GetUtcNow().AddSeconds(leaderIsAhead);
        var leader = new FakeLeader { Now = start };
        host.Context.Manager = host.Context.Manager! with { Leader = leader, Time = clock };
        var service = await host.CreateServiceAsync("web");
        Assert.That(service.Meta.CreatedAt, Is.EqualTo(start));
        var task = await host.AddTaskAsync(service, 1, TaskState.Running, host.State.Nodes.Keys.First());
        await host.ApplyAsync(Change.Update(host.State.Task(task.Id)! with { RunningSince = start }));

        leader.Now = start.AddSeconds(runTime);
        Assert.That(await VerdictAsync("/services/web"), Is.EqualTo(expected));
        leader.Now = null;
        Assert.That(await VerdictAsync("/services/web"), Is.EqualTo("pending"), "without a leader");

        async Task<string?> VerdictAsync(string path) => (string?)(await host.GetAsync($"{path}?rollout=true")).Json["Rollout"]!["State"];
    }

    private void Confirm(int afterSeconds)
    {
        _plane.Advance(TimeSpan.FromSeconds(afterSeconds));
        _confirmed[_node.Value] = _plane.Now;
    }

    /// <summary>Its nodes confirm only on request.</summary>
    private sealed class FakeLeader : ILeaderViewSource
    {
        public DateTimeOffset? Now { get; set; }

        public Task<LeaderView?> ReadAsync(ImmutableArray<NodeId> nodes, CancellationToken ct) =>
            Task.FromResult(Now is { } now ? new LeaderView(now, 0, nodes.ToDictionary(node => node.Value, _ => now)) : null);

        public Task<IReadOnlyList<NodeId>?> NodesBehindAsync(ulong index, CancellationToken ct) => throw new NotSupportedException();
    }
}
