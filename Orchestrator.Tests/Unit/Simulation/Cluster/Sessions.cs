using System.Collections.Frozen;
using Orchestrator.Control.Store;
using Orchestrator.Manager.Sessions;

namespace Orchestrator.Tests.Unit.Simulation.Cluster;

/// <summary>The agents that a leader hears of, and those that it does not hear of any more.</summary>
internal sealed class Sessions
{
    private readonly SimulatedCluster _cluster;
    private readonly Office _office;
    private readonly Dictionary<string, LastBeat> _lastSeen = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, Session> _open = new(StringComparer.Ordinal);
    private HeartbeatLog _signs;
    private StateSnapshot _seen;

    public Sessions(SimulatedCluster cluster, Office office)
    {
        (_cluster, _office, _seen) = (cluster, office, office.State);
        _signs = new HeartbeatLog(_lastSeen, Now)
        {
            Former = office.State.Nodes.Keys.ToFrozenSet(StringComparer.Ordinal),
        };
        Reports = new Reports(office);
        office.After(TimeSpan.Zero, LookForSilentOnes);
    }

    public Reports Reports { get; }

    private DateTimeOffset Now => _office.Manager.Clock.Steady;

    public void Open(Link link)
    {
        var node = link.Node;
        Find(node)?.End();
        Touch(node);
        _open[node.Value] = new Session(_cluster, _office, link);
    }

    public void Close(Session session)
    {
        session.End();
        if (Find(session.Node) == session)
            _open.Remove(session.Node.Value);
    }

    public void Touch(NodeId node)
    {
        _lastSeen[node.Value] = new LastBeat(Now);
        _cluster.Rules.Heard(node, _office.Term);
    }

    /// <summary>Only those look at the state whom its changes concern.</summary>
    public void Look()
    {
        if (_office.Manager.Store.ChangeSince(_seen.Index) is not { } change)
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

    /// <summary>Suspects are left out: they keep their tasks, and only get no new ones.</summary>
    private void LookForSilentOnes()
    {
        _signs = NodeLiveness.Listen(_office.State, _signs, Now);
        foreach (var node in NodeLiveness.Judge(_office.State, _signs, Now).Lost)
        {
            if (Find(node) is { } session)
                Close(session);
            _office.ChangeNode(node, StillSilent, _ => { });
        }
        _office.After(Limits.Down / 5, LookForSilentOnes);
    }

    private SilenceLimits Limits => _office.State.SilenceLimits;

    private Node? StillSilent(Node node) => NodeLiveness.IsLost(node, _signs, Limits, Now)
        ? NodeChanges.Down(node, NodeChanges.HeartbeatFailure, _office.Now)
        : null;
}
