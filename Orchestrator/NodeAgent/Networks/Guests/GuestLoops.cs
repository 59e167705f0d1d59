using Orchestrator.NodeAgent.Sessions;

namespace Orchestrator.NodeAgent.Networks.Guests;

/// <summary>The agent's loops for guests: standalone containers that are attached to cluster networks.</summary>
internal sealed class GuestLoops
{
    private readonly AgentContext _agent;
    private readonly GuestAttacher _attacher;
    private readonly GuestServer _server;
    private readonly GuestNames _names;
    private readonly AttachmentRepair _repair;

    public GuestLoops(AgentContext agent, ManagerRoster roster, KnownNetworks known)
    {
        _agent = agent;
        _attacher = new GuestAttacher(agent, roster, known);
        _server = new GuestServer(agent, _attacher, known);
        _names = new GuestNames(agent, _attacher, known);
        _repair = new AttachmentRepair(agent, known);
    }

    public void OnNetworksChanged()
    {
        _server.OnNetworksChanged();
        _names.OnNetworksChanged();
        _repair.OnNetworksChanged();
    }

    public void EngineRecovered() => _repair.EngineRecovered();

    /// <returns>the loops, which run until cancelled</returns>
    public Task[] Start(CancellationToken ct) => _agent.Runtime.Attachments is { } engine
        ? [_attacher.RunAsync(ct), _server.RunAsync(ct), _names.RunAsync(engine, ct), _repair.RunAsync(engine, ct)]
        : [];
}
