using Orchestrator.Core.Security;
using Orchestrator.Manager.Sessions.Networks;
using Orchestrator.Manager.Sessions.Secrets;
using Orchestrator.Manager.Upgrades;
using Orchestrator.Manager.Usage;

namespace Orchestrator.Manager.Sessions;

/// <summary>The leader's state that the sessions (agent connections) of all nodes share.</summary>
internal sealed record SessionsContext(
    DispatchingContext Dispatch, SessionTable Sessions, StatusIntake Statuses, NodeWriter Nodes)
{
    private static readonly TimeSpan RehearsalGrace = TimeSpan.FromHours(1);

    private volatile RouteTable _table = RouteTable.Of(Dispatch.Store.Current);

    public StateSnapshot State => Dispatch.Store.Current;

    /// <summary>The newest routes that sessions may send. <see cref="DelayedStops"/> has already seen them.</summary>
    public RouteTable Table
    {
        get => _table;
        set => _table = value;
    }

    /// <summary>Completes once <see cref="Table"/> is past the <see cref="MigrationBarrier"/>. Until then, sessions
    /// only receive heartbeats and renew leases: the nodes keep their tasks, and nothing is written.</summary>
    public TaskCompletionSource Migrated { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Task stops that are delayed until the nodes no longer route to those tasks.</summary>
    public DelayedStops DelayedStops { get; } = new(Sessions, Dispatch.Time);

    public UsageCollector Usage { get; } = new(Dispatch, Sessions);

    public StatusConfirmations Confirmations { get; } = new(Dispatch, Sessions);

    public SecretFetcher Secrets { get; } = new(Dispatch);

    /// <summary>Confirms a missing node with a read barrier, because this manager may be behind.</summary>
    public async Task<bool> IsRemovedAsync(NodeId node, CancellationToken ct)
    {
        if (State.Node(node) is not null)
            return false;
        await Dispatch.Proposer.ReadBarrierAsync(ct);
        return State.Node(node) is null;
    }

    /// <summary>How long an unknown node is not yet told to stop its tasks. This applies if the cluster was restored
    /// from the backup of a cluster that was itself restored. That one may have been a rehearsal (a restore drill) in
    /// which healthy nodes were replaced, and the user needs time to restore the right backup.</summary>
    public TimeSpan RemovalDelay()
    {
        if (State.Cluster?.Restores is not [.., _, var newest]) // fewer than two restores
            return TimeSpan.Zero;
        var left = newest.At + RehearsalGrace - Dispatch.Time.GetUtcNow();
        return left > TimeSpan.Zero && left <= RehearsalGrace ? left : TimeSpan.Zero;
    }

    /// <summary>The node has missed enough heartbeats to be suspect, even if its session is open.</summary>
    public bool IsOverdue(NodeId node) => Sessions.LastSeen.TryGetValue(node.Value, out var last)
        && last.At + State.HeartbeatTimeouts.Suspect <= Sessions.Now;

    public SessionSettings SettingsOf(NodeId node) => new()
    {
        HeartbeatPeriod = State.HeartbeatTimeouts.Heartbeat,
        Managers = Dispatch.ManagerAddresses(),
        Role = State.Node(node)?.Spec.Role,
        Incarnation = Dispatch.Incarnation,
        Term = Dispatch.Term,
        Trust = CaRotations.SettingsOf(State.Cluster, State.Node(node), State.Nodes.Count),
        UsagePeriod = Usage.Current.Period,
        Archive = ArchiveLimits.Of(State.Cluster?.Spec).Mode,
    };
}
