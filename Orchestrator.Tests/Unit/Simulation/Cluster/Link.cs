namespace Orchestrator.Tests.Unit.Simulation.Cluster;

/// <summary>
/// A connection between an agent and the leader. It keeps the order; whatever is lost on it ends it, and who is cut off notices
/// that by the silence only.
/// </summary>
internal sealed class Link(SimulatedCluster cluster, AgentLife agent, Manager manager)
{
    private long _lastToAgent;
    private long _lastToManager;
    private bool _isClosedByAgent;
    private bool _isClosedByManager;
    private bool _isBroken;

    public NodeId Node => agent.Host.Id;

    /// <summary>The manager's end; null before it has taken the connection.</summary>
    public Session? Session { get; set; }

    public bool IsOpen => !_isBroken && !_isClosedByAgent && !_isClosedByManager;

    /// <summary>Pings come back.</summary>
    public bool Carries => !_isBroken && agent.IsAlive && manager.IsAlive && !cluster.IsCut(agent.Host, manager.Id);

    /// <summary>The manager hears it, whether it has a session or not.</summary>
    public void Call(Action hear) => Send(ref _lastToManager, () => manager.Do(hear));

    public void ToManager(Action<Session> hear) => Call(() =>
    {
        if (!_isClosedByManager && Session is { } session)
            hear(session);
    });

    public void ToAgent(Action<AgentLife> hear) => Send(ref _lastToAgent, () =>
    {
        if (!_isClosedByAgent)
            hear(agent);
    });

    public void CloseFromManager()
    {
        if (_isClosedByManager)
            return;
        ToAgent(life => life.Lost(this, ""));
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
