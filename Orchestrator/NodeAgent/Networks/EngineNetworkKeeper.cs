using Microsoft.Extensions.Logging;
using Orchestrator.Core.Logging;
using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.NodeAgent.Networks;

/// <summary>Tells the runtime which networks there are, whenever that changes or it may have forgotten.</summary>
internal sealed partial class EngineNetworkKeeper(AgentContext agent, KnownNetworks known)
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(5);

    private readonly ILogger _log = agent.Loggers.For("Agents.EngineNetworkKeeper");
    private readonly Signal _look = new(agent.Clock);

    /// <summary>There may be something to tell.</summary>
    public void Look() => _look.Set();

    public async Task RunAsync(CancellationToken ct)
    {
        while (true)
        {
            await _look.WaitAsync(ct);
            if (known.Told is { } told && !await TryTellAsync(told, ct))
            {
                await Task.Delay(RetryDelay, agent.Clock, ct);
                _look.Set();
            }
        }
    }

    private async Task<bool> TryTellAsync(ToldNetworks told, CancellationToken ct)
    {
        try
        {
            ImmutableArray<RuntimeNetwork> networks = [.. told.Networks.Values.Select(ToRuntime)];
            return await Timed.RunAsync(
                async token =>
                {
                    await agent.Runtime.KeepNetworksAsync(networks, token);
                    return true;
                },
                Limit, agent.Clock, ct);
        }
        catch (RuntimeException e)
        {
            LogNotTold(e.Message);
            return false;
        }
    }

    private static RuntimeNetwork ToRuntime(RoutedNetwork network) => new(
        network.Id, EngineNames.Of(network.Namespace, network.Name), Attachment: "")
    {
        ForeignDriver = network.ForeignDriver, ConfigFrom = network.ConfigFrom, Options = network.Options,
    };

    [LoggerMessage(Level = LogLevel.Debug,
        Message = "cannot create the cluster's networks in the runtime yet: {Error}")]
    private partial void LogNotTold(string error);
}
