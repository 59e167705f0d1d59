using Orchestrator.NodeAgent.Sessions;

namespace Orchestrator.NodeAgent.Networks.Guests;

/// <summary>The agent's loops for attached containers.</summary>
internal sealed class GuestLoops
{
    private readonly AgentContext _agent;
    private readonly GuestDesk _desk;
    private readonly GuestServer _server;
    private readonly GuestNames _names;
    private readonly AttachmentRepair _repair;

    public GuestLoops(AgentContext agent, ManagerRoster roster, KnownNetworks known)
    {
        _agent = agent;
        _desk = new GuestDesk(agent, roster, known);
        _server = new GuestServer(agent, _desk, known);
        _names = new GuestNames(agent, _desk, known);
        _repair = new AttachmentRepair(agent, known);
    }

    /// <summary>The managers have sent a network update.</summary>
    public void Look()
    {
        _server.Look();
        _names.Look();
        _repair.Look();
    }

    public void EngineRecovered() => _repair.EngineRecovered();

    /// <returns>the loops, which run until cancelled</returns>
    public Task[] Start(CancellationToken ct) => _agent.Runtime.Attachments is { } engine
        ? [_desk.RunAsync(ct), _server.RunAsync(ct), _names.RunAsync(engine, ct), _repair.RunAsync(engine, ct)]
        : [];
}
