namespace Orchestrator.Tests.Unit.Simulation.Cluster.Data;

/// <summary>A stream from the leader to an agent. It ends with the leadership, the agent or the link.</summary>
internal sealed class NodeConnection(DataScenario scenario, Office office, NodeId node)
{
    private readonly AgentProcess? _agent = scenario.HostOf(node).Agent;
    private bool _isClosed;

    public Host Host { get; } = scenario.HostOf(node);

    public HostStorage Storage => Host.Storage!;

    public bool IsOpen => !_isClosed && !office.IsOver && _agent is { IsAlive: true }
        && !scenario.Cluster.IsCut(Host, office.Manager.Id);

    public void Close() => _isClosed = true;
}
