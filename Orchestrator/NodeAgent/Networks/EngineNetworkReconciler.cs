using Microsoft.Extensions.Logging;
using Orchestrator.Core.Logging;
using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.NodeAgent.Networks;

/// <summary>Syncs the cluster's networks to the runtime, after a change or when it may have lost them.</summary>
internal sealed partial class EngineNetworkReconciler(AgentContext agent, KnownNetworks known)
{
    private static readonly TimeSpan SyncTimeout = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan RepairInterval = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(5);

    /// <summary>Batches repair-only syncs, which would otherwise slow the engine while it starts tasks.</summary>
    private static readonly TimeSpan RepairDelay = TimeSpan.FromSeconds(1);

    private readonly ILogger _log = agent.Loggers.For("Agents.EngineNetworkKeeper");
    private readonly Signal _changed = new(agent.Clock);
    private readonly Signal _urgent = new(agent.Clock);

    public void RequestSync(bool isUrgent)
    {
        if (isUrgent)
            _urgent.Set();
        _changed.Set();
    }

    public async Task RunAsync(CancellationToken ct)
    {
        while (true)
        {
            // No task would restore an attachable network that docker network prune has removed.
            await (known.HasAttachable ? _changed.WaitAsync(RepairInterval, ct) : _changed.WaitAsync(ct));
            await _urgent.WaitAsync(RepairDelay, ct);
            if (known.Current is { } desired && !await TrySyncAsync(desired, ct))
            {
                await Task.Delay(RetryDelay, agent.Clock, ct);
                RequestSync(isUrgent: true);
            }
        }
    }

    private async Task<bool> TrySyncAsync(ReceivedNetworks desired, CancellationToken ct)
    {
        try
        {
            ImmutableArray<RuntimeNetwork> networks = [.. desired.Networks.Values.Select(ToRuntime)];
            return await Timed.RunAsync(
                async token =>
                {
                    await agent.Runtime.ReconcileNetworksAsync(networks, token);
                    return true;
                },
                SyncTimeout, agent.Clock, ct);
        }
        catch (RuntimeException e)
        {
            LogSyncFailed(e.Message);
            return false;
        }
    }

    private static RuntimeNetwork ToRuntime(RoutedNetwork network) => new(
        network.Id, EngineNames.Of(network.Namespace, network.Name), Attachment: "")
    {
        EngineDriver = network.EngineDriver, ConfigFrom = network.ConfigFrom, Options = network.Options,
    };

    [LoggerMessage(Level = LogLevel.Debug,
        Message = "cannot create the cluster's networks in the runtime yet: {Error}")]
    private partial void LogSyncFailed(string error);
}
