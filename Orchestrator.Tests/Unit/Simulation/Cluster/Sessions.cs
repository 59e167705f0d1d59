using System.Collections.Frozen;
using Orchestrator.Control;
using Orchestrator.Control.Store;
using Orchestrator.Manager.Sessions;

namespace Orchestrator.Tests.Unit.Simulation.Cluster;

/// <summary>A leader's agent sessions and heartbeat timeouts.</summary>
internal sealed class Sessions
{
    private readonly SimulatedCluster _cluster;
    private readonly Office _leader;
    private readonly Dictionary<string, LastHeartbeat> _lastSeen = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, Session> _open = new(StringComparer.Ordinal);
    private readonly DateTimeOffset _termStart;
    private ImmutableDictionary<string, DateTimeOffset> _confirmed = ImmutableDictionary<string, DateTimeOffset>.Empty;
    private HeartbeatLog _heartbeats;
    private StateSnapshot _seen;

    public Sessions(SimulatedCluster cluster, Office leader)
    {
        (_cluster, _leader, _seen, _termStart) = (cluster, leader, leader.State, leader.Now);
        _heartbeats = new HeartbeatLog(_lastSeen, Now)
        {
            InitialNodes = leader.State.Nodes.Keys.ToFrozenSet(StringComparer.Ordinal),
        };
        Reports = new Reports(leader);
        leader.After(TimeSpan.Zero, CheckTimeouts);
    }

    public Reports Reports { get; }

    public NodeReports Confirmations => new(_confirmed, node => Find(node)?.RequestConfirmation()) { TermStart = _termStart };

    private DateTimeOffset Now => _leader.Manager.Clock.Steady;

    public void Open(Link link)
    {
        var node = link.Node;
        Find(node)?.End();
        Touch(node);
        _open[node.Value] = new Session(_cluster, _leader, link);
    }

    public void Close(Session session)
    {
        session.End();
        if (Find(session.Node) == session)
            _open.Remove(session.Node.Value);
    }

    public void Confirmed(NodeId node, DateTimeOffset time) => _confirmed = _confirmed.SetItem(node.Value, time);

    public void Touch(NodeId node)
    {
        _lastSeen[node.Value] = new LastHeartbeat(Now);
        _cluster.Rules.Heard(node, _leader.Term);
    }

    /// <summary>Wakes only the sessions that a state change affects.</summary>
    public void Look()
    {
        if (_leader.Manager.Store.ChangeSince(_seen.Index) is not { } change)
            return;
        var affected = AffectedNodes.Of(_seen, change);
        _seen = change.Snapshot;
        foreach (var session in affected is null ? _open.Values : affected.Select(Find).OfType<Session>())
            session.LookSoon();
    }

    public void End()
    {
        foreach (var session in _open.Values)
            session.End();
        _open.Clear();
    }

    private Session? Find(NodeId node) => _open.GetValueOrDefault(node.Value);

    /// <summary>Marks timed-out nodes down. Suspect nodes are not simulated: they only get no new tasks.</summary>
    private void CheckTimeouts()
    {
        _heartbeats = LeaderFaults.ExtendTimeouts(_leader.State, _heartbeats, Now);
        var lost = NodeLiveness.Evaluate(_leader.State, _heartbeats, Now).Lost.ToList();
        var unfinished = lost.Count + 1; // like the real loop, the next check waits for these writes
        foreach (var node in lost)
        {
            if (Find(node) is { } session)
                Close(session);
            _leader.ChangeNode(node, DownIfTimedOut, _ => Finish());
        }
        Finish();

        void Finish()
        {
            if (--unfinished == 0)
                _leader.After(Limits.Down / 5, CheckTimeouts);
        }
    }

    private HeartbeatTimeouts Limits => _leader.State.HeartbeatTimeouts;

    private Node? DownIfTimedOut(Node node) => NodeLiveness.IsLost(node, _heartbeats, Limits, Now)
        ? NodeChanges.Down(node, NodeChanges.HeartbeatFailure, _leader.Now)
        : null;
}
