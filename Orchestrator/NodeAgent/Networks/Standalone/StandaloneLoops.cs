using Orchestrator.NodeAgent.Sessions;

namespace Orchestrator.NodeAgent.Networks.Standalone;

internal sealed class StandaloneLoops
{
    private readonly AgentContext _agent;
    private readonly StandaloneAttacher _attacher;
    private readonly AttachSocketServer _server;
    private readonly StandaloneDnsNames _names;
    private readonly AttachmentRepair _repair;

    public StandaloneLoops(AgentContext agent, ManagerList managers, KnownNetworks known)
    {
        _agent = agent;
        _attacher = new StandaloneAttacher(agent, managers, known);
        _server = new AttachSocketServer(agent, _attacher, known);
        _names = new StandaloneDnsNames(agent, _attacher, known);
        _repair = new AttachmentRepair(agent, known);
    }

    public void OnNetworksChanged()
    {
        _server.OnNetworksChanged();
        _names.OnNetworksChanged();
        _repair.OnNetworksChanged();
    }

    public void EngineRecovered() => _repair.EngineRecovered();

    public Task[] Start(CancellationToken ct) => _agent.Runtime.Attachments is { } engine
        ? [_attacher.RunAsync(ct), _server.RunAsync(ct), _names.RunAsync(engine, ct), _repair.RunAsync(engine, ct)]
        : [];
}
