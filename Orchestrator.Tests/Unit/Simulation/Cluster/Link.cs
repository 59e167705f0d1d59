namespace Orchestrator.Tests.Unit.Simulation.Cluster;

/// <summary>
/// An ordered connection between an agent and the leader. Any lost message breaks the connection, and the peers
/// detect that only by a timeout.
/// </summary>
internal sealed class Link(SimulatedCluster cluster, AgentProcess agent, Manager manager)
{
    private long _lastToAgent;
    private long _lastToManager;
    private bool _isClosedByAgent;
    private bool _isClosedByManager;
    private bool _isBroken;

    public NodeId Node => agent.Host.Id;

    /// <summary>The manager side; null until the manager accepts the connection.</summary>
    public Session? Session { get; set; }

    public bool IsOpen => !_isBroken && !_isClosedByAgent && !_isClosedByManager;

    /// <summary>Whether messages, including pings, get through.</summary>
    public bool Carries => !_isBroken && agent.IsAlive && manager.IsAlive && !cluster.IsCut(agent.Host, manager.Id);

    /// <summary>Runs the action on the manager, with or without a session.</summary>
    public void Call(Action receive) => Send(ref _lastToManager, () => manager.Do(receive));

    public void ToManager(Action<Session> receive) => Call(() =>
    {
        if (!_isClosedByManager && Session is { } session)
            receive(session);
    });

    public void ToAgent(Action<AgentProcess> receive) => Send(ref _lastToAgent, () =>
    {
        if (!_isClosedByAgent)
            receive(agent);
    });

    public void CloseFromManager()
    {
        if (_isClosedByManager)
            return;
        ToAgent(target => target.Lost(this, ""));
        _isClosedByManager = true;
    }

    public void CloseFromAgent()
    {
        if (_isClosedByAgent)
            return;
        ToManager(session => session.Close());
        _isClosedByAgent = true;
    }

    private void Send(ref long last, Action deliver)
    {
        last = Math.Max(last + 1, cluster.Time.Now + cluster.Latency());
        cluster.Time.After(last - cluster.Time.Now, () =>
        {
            if (Carries)
                deliver();
            else
                _isBroken = true;
        });
    }

}
