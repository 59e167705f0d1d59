using Microsoft.Extensions.Logging;
using Orchestrator.Model;
using Orchestrator.Primitives;
using Orchestrator.Runtime;

namespace Orchestrator.Agents;

/// <summary>Removes volumes on the managers' request, and keeps the node's volume inventory current.</summary>
internal sealed partial class VolumeAgent(AgentContext agent, EngineMonitor monitor)
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    private readonly ILogger _log = agent.Loggers.CreateLogger<VolumeAgent>();
    private readonly Signal _requested = new(agent.Clock);
    private volatile VolumeRemovalSet _requests = new();

    public void Take(VolumeRemovalSet requests)
    {
        _requests = requests;
        _requested.Set();
    }

    public async Task WatchAsync(CancellationToken ct)
    {
        while (agent.Runtime is IVolumeRuntime runtime)
        {
            try
            {
                await runtime.WatchVolumesAsync(monitor.Suspect, ct);
            }
            catch (RuntimeException e)
            {
                LogRetry(e.Message);
            }
            await Task.Delay(RetryDelay, agent.Clock, ct);
        }
    }

    public async Task RemoveAsync(CancellationToken ct)
    {
        // A result is kept while its request is, so that no request is carried out twice.
        var results = new List<VolumeRemovalResult>();
        for (var isDone = true; agent.Runtime is IVolumeRuntime runtime;)
        {
            await (isDone ? _requested.WaitAsync(ct) : _requested.WaitAsync(RetryDelay, ct));
            var requests = _requests.Removals;
            results.RemoveAll(result => requests.All(request => request.Id != result.Removal));
            foreach (var request in requests.ExceptBy([.. results.Select(result => result.Removal)], one => one.Id))
                if (await TryRemoveAsync(runtime, request, ct) is { } result)
                    results.Add(result);
            monitor.ReportRemovals([.. results]);
            isDone = results.Count == requests.Length;
        }
    }

    /// <returns>null: to be retried</returns>
    private async Task<VolumeRemovalResult?> TryRemoveAsync(
        IVolumeRuntime runtime, VolumeRemoval request, CancellationToken ct)
    {
        try
        {
            await runtime.RemoveVolumeAsync(request.Volume, ct);
            LogRemoved(request.Volume.EngineName);
            return new VolumeRemovalResult { Removal = request.Id };
        }
        catch (RuntimeException e) when (e.Failure == RuntimeFailure.Rejected)
        {
            return new VolumeRemovalResult { Removal = request.Id, Error = e.Message };
        }
        catch (RuntimeException e)
        {
            LogRetry(e.Message);
            return null;
        }
    }

    [LoggerMessage(LogLevel.Information, "removed volume {Volume} on the managers' request")]
    private partial void LogRemoved(string volume);

    [LoggerMessage(LogLevel.Debug, "a volume request to the engine failed and is retried: {Error}")]
    private partial void LogRetry(string error);
}
