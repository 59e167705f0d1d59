using Orchestrator.Control;
using Orchestrator.Control.Autoscaling;
using Orchestrator.Control.Nodes;
using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Scheduling.Rebalancing;
using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Control.Usage;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Tests.Unit.Simulation.Cluster;

/// <summary>One term of leadership: the production leader's loops, run as simulation events.</summary>
internal sealed class Office
{
    private readonly SimulatedCluster _cluster;
    private readonly ImmutableArray<ControllerWork> _controllers;
    private readonly ControllerWork? _autoscaler;
    private readonly UsageAggregator _aggregator;

    public Office(SimulatedCluster cluster, Manager manager, ulong term)
    {
        (_cluster, Manager, Term) = (cluster, manager, term);
        cluster.Rules.Leads(manager, term);
        Sessions = new Sessions(cluster, this);
        IController[] controllers =
        [
            new ServiceController(), new NodeController(), new DependencyController(), new SchedulingController(), new VolumeController(),
            new RebalancingController(), .. cluster.MoreControllers.Select(create => create()),
        ];
        _controllers = [.. controllers.Select(controller => new ControllerWork(cluster, this, controller))];
        _autoscaler = _controllers.Where((_, at) => controllers[at] is AutoscaleController).FirstOrDefault();
        _aggregator = new UsageAggregator(State);
        if (cluster.Usage.IsEnabled)
            PublishUsage();
        foreach (var start in cluster.LeaderLoops)
            start(this);
    }

    public Manager Manager { get; }

    public ulong Term { get; }

    public bool IsOver { get; private set; }

    public StateSnapshot State => Manager.State;

    public DateTimeOffset Now => Manager.Clock.GetUtcNow();

    public Sessions Sessions { get; }

    public UsageSnapshot Usage { get; private set; } = UsageSnapshot.Empty;

    private TimeSpan Elapsed => Manager.Clock.GetElapsedTime(0);

    public void AddUsage(NodeId node, UsageReport report) =>
        _aggregator.Add(new(node, UsageValidation.Check(report, node, State), Now, Elapsed));

    public void Activate(ServiceId service) => _autoscaler?.Request(service.Value);

    /// <summary>Wakes the controllers and sessions after a possible state change.</summary>
    public void Look()
    {
        foreach (var controller in _controllers)
            controller.LookSoon();
        Sessions.Look();
    }

    public void End()
    {
        IsOver = true;
        Sessions.End();
    }

    /// <summary>The callback is skipped if the leadership has ended.</summary>
    public void Propose(Transaction transaction, Action<Applied?> answer)
    {
        _cluster.Rules.Proposed(this, transaction);
        Manager.Propose(transaction, Term, applied =>
        {
            if (!IsOver)
                answer(applied);
        });
    }

    /// <param name="done">whether the changes were accepted; true at once if there are none</param>
    public void Write(ImmutableArray<Change> changes, Action<bool> done)
    {
        if (changes.IsEmpty)
            done(true);
        else
            Propose(new Transaction { At = Now, Changes = changes }, applied => done(applied is { Accepted: true }));
    }

    public void After(TimeSpan delay, Action action) => _cluster.Time.After(Math.Max(1, HostClock.Units(delay)), () =>
    {
        if (!IsOver)
            Manager.Do(() =>
            {
                if (!IsOver)
                    action();
            });
    });

    private void PublishUsage() => After(TimeSpan.FromSeconds(1), () =>
    {
        Usage = _aggregator.Snapshot(State, Now, Elapsed);
        PublishUsage();
    });

    /// <summary>Updates one node and retries after a write conflict.</summary>
    /// <param name="change">Returns null if there is nothing to change.</param>
    /// <param name="done">Receives false if the outcome is unknown.</param>
    public void ChangeNode(NodeId id, Func<Node, Node?> change, Action<bool> done)
    {
        if (State.Node(id) is not { } node || change(node) is not { } next)
        {
            done(true);
            return;
        }
        Propose(Transaction.Of(Change.Update(next)), applied =>
        {
            if (applied is null or { Accepted: true })
                done(applied is not null);
            else
                ChangeNode(id, change, done);
        });
    }
}
