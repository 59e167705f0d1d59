using Microsoft.Extensions.Logging;
using Orchestrator.Core.Logging;
using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.NodeAgent.Networks.Standalone;

/// <summary>
/// Repairs what a restart of the Docker engine or the host leaves behind: orphaned interfaces, whose endpoints the
/// engine has forgotten, and standalone containers that it could not start without the network driver.
/// </summary>
internal sealed partial class AttachmentRepair(AgentContext agent, KnownNetworks known)
{
    /// <summary>Grows while nothing is wrong, because listing containers is expensive for the engine.</summary>
    private static readonly Backoff Interval = new(TimeSpan.FromSeconds(30), TimeSpan.FromMinutes(2), Jitter: 0);

    /// <summary>Spares a new interface, which exists shortly before the engine has stored its endpoint.</summary>
    internal static readonly TimeSpan Grace = TimeSpan.FromSeconds(15);

    internal static readonly TimeSpan Recheck = TimeSpan.FromSeconds(4);

    private static readonly Backoff Retry = new(TimeSpan.FromSeconds(1), Interval.First, Jitter: 0);

    private readonly ILogger _log = agent.Loggers.For("Agents.Guests.AttachmentRepair");
    private readonly Signal _wake = new(agent.Clock);

    /// <summary>When each orphaned interface was first seen, by the prefix of its endpoint ID.</summary>
    private Dictionary<string, long> _orphans = [];

    private volatile bool _hasNetworks;
    private int _checksSinceRecovery;

    /// <summary>Call after a network update from the managers. Starts the repairs once a network exists.</summary>
    public void OnNetworksChanged()
    {
        if (_hasNetworks || known.Current?.Networks.Values.Any(network => network.EngineDriver.Length == 0) != true)
            return;
        _hasNetworks = true;
        _wake.Set();
    }

    public void EngineRecovered()
    {
        Volatile.Write(ref _checksSinceRecovery, 0);
        _wake.Set();
    }

    public async Task RunAsync(IEngineAttachments engine, CancellationToken ct)
    {
        while (!_hasNetworks)
            await _wake.WaitAsync(ct);
        var failures = 0;
        while (true)
        {
            failures = await RepairAsync(engine, ct) ? 0 : failures + 1;
            if (failures > 0)
                await _wake.WaitAsync(Retry.Delay(failures, 0), ct);
            else if (_orphans.Count > 0)
                await _wake.WaitAsync(Recheck, ct);
            else
                await _wake.WaitAsync(Interval.Delay(Interlocked.Increment(ref _checksSinceRecovery), 0), ct);
        }
    }

    private async Task<bool> RepairAsync(IEngineAttachments engine, CancellationToken ct)
    {
        try
        {
            await RemoveOrphansAsync(engine, ct);
            return !known.HasAttachable || await engine.RestartFailedAsync(ct);
        }
        catch (Exception e) when (e is RuntimeException or NetworkException)
        {
            _orphans = [];
            LogCheckFailed(e.Message);
            return false;
        }
    }

    /// <summary>An engine that exits while it creates or deletes an endpoint never completes the call.</summary>
    private async Task RemoveOrphansAsync(IEngineAttachments engine, CancellationToken ct)
    {
        var now = agent.Clock.GetTimestamp();
        var interfaces = await agent.Network.EndpointsAsync(ct);
        var endpoints = interfaces.IsEmpty ? [] : await engine.EndpointsAsync(ct);
        _orphans = interfaces.Where(prefix => !endpoints.Any(id => id.StartsWith(prefix, StringComparison.Ordinal)))
            .ToDictionary(prefix => prefix, prefix => _orphans.GetValueOrDefault(prefix, agent.Clock.GetTimestamp()));
        foreach (var (prefix, _) in _orphans.Where(entry => agent.Clock.GetElapsedTime(entry.Value, now) >= Grace))
        {
            await agent.Network.ReleaseAsync(new TaskId(prefix), ct);
            LogRemoved(prefix);
        }
    }

    [LoggerMessage(Level = LogLevel.Information, Message = "removed endpoint {Endpoint}, which the engine has lost")]
    private partial void LogRemoved(string endpoint);

    [LoggerMessage(Level = LogLevel.Debug, Message = "cannot check the engine's endpoints: {Error}")]
    private partial void LogCheckFailed(string error);
}
