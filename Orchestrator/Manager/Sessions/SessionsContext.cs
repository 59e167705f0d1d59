using Orchestrator.Control.Store;
using Orchestrator.Core.Security;
using Orchestrator.Manager.Sessions.Networks;
using Orchestrator.Manager.Sessions.Secrets;
using Orchestrator.Manager.Usage;

namespace Orchestrator.Manager.Sessions;

/// <summary>The state that the sessions of all nodes share.</summary>
internal sealed record SessionsContext(
    DispatchingContext Outside, SessionTable Sessions, StatusIntake Intake, NodeWriter Nodes)
{
    private volatile RouteTable _table = RouteTable.Of(Outside.Store.Current);

    public StateSnapshot State => Outside.Store.Current;

    /// <summary>The newest table that sessions may send. Its changes have already been processed.</summary>
    public RouteTable Table
    {
        get => _table;
        set => _table = value;
    }

    public HeldStops Held { get; } = new(Sessions, Outside.Time);

    public UsageIntake Usage { get; } = new(Outside, Sessions);

    public SecretFetcher Secrets { get; } = new(Outside);

    /// <summary>Confirms a missing node with a read barrier, because this manager may be behind.</summary>
    public async Task<bool> IsRemovedAsync(NodeId node, CancellationToken ct)
    {
        if (State.Node(node) is not null)
            return false;
        await Outside.Proposer.ReadBarrierAsync(ct);
        return State.Node(node) is null;
    }

    /// <summary>The node has missed enough heartbeats to be suspect, even if its session is open.</summary>
    public bool IsSilent(NodeId node) => Sessions.LastSeen.TryGetValue(node.Value, out var last)
        && last.At + State.SilenceLimits.Suspect <= Sessions.Now;

    public SessionSettings SettingsOf(NodeId node) => new()
    {
        HeartbeatPeriod = State.SilenceLimits.Heartbeat,
        Managers = Outside.ManagerAddresses(),
        Role = State.Node(node)?.Spec.Role,
        Incarnation = Outside.Incarnation,
        Term = Outside.Term,
        Trust = CaRotations.SettingsOf(State.Cluster, State.Node(node), State.Nodes.Count),
        UsagePeriod = Usage.Current.Period,
    };
}
