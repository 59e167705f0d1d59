using Microsoft.Extensions.Logging;
using Orchestrator.Core.Logging;
using Orchestrator.NodeAgent.Engines;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Runtime.Docker;
using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.NodeAgent.Volumes;

/// <summary>Removes volumes and writes identity files on the managers' request, and keeps the volume list current.
/// An identity file records whether this node's copy of a volume is current or was replaced.</summary>
internal sealed partial class VolumeAgent(AgentContext agent, EngineMonitor monitor, RunnerTable runners)
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan IdentityRetryDelay = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan SweepInterval = TimeSpan.FromMinutes(1);

    private readonly ILogger _log = agent.Loggers.For("Agents.VolumeAgent");
    private readonly Signal _removalsDue = new(agent.Clock);
    private readonly Signal _identitiesDue = new(agent.Clock);
    private volatile VolumeRemovalSet _requests = new();

    public void Apply(VolumeRemovalSet requests)
    {
        _requests = requests;
        (agent.Runtime as IVolumeRuntime)?.RetainVolumes(requests.Identities.Select(item => item.Volume.EngineName));
        _removalsDue.Set();
        _identitiesDue.Set();
    }

    public async Task WatchAsync(CancellationToken ct)
    {
        while (agent.Runtime is IVolumeRuntime runtime)
        {
            try
            {
                await runtime.WatchVolumesAsync(VolumesChanged, ct);
            }
            catch (RuntimeException e)
            {
                LogRetry(e.Message);
            }
            await Task.Delay(RetryDelay, agent.Clock, ct);
        }
    }

    public async Task RunRemovalsAsync(CancellationToken ct)
    {
        // Keep each result for as long as the managers send its request, so that no removal runs twice.
        var results = new List<VolumeRemovalResult>();
        for (var hasAllResults = true; agent.Runtime is IVolumeRuntime runtime;)
        {
            await (hasAllResults ? _removalsDue.WaitAsync(ct) : _removalsDue.WaitAsync(RetryDelay, ct));
            var requests = _requests.Removals;
            results.RemoveAll(result => requests.All(request => request.Id != result.RemovalId));
            foreach (var request in requests.ExceptBy([.. results.Select(result => result.RemovalId)], item => item.Id))
                if (await TryRemoveAsync(runtime, request, ct) is { } result)
                    results.Add(result);
            monitor.ReportRemovals([.. results]);
            hasAllResults = results.Count == requests.Length;
        }
    }

    /// <summary>The managers keep requesting an identity update until the node's volume list shows it.</summary>
    public async Task WriteIdentitiesAsync(CancellationToken ct)
    {
        while (agent.Runtime is IVolumeRuntime runtime)
        {
            await (_requests.Identities.IsEmpty
                ? _identitiesDue.WaitAsync(ct)
                : _identitiesDue.WaitAsync(IdentityRetryDelay, ct));
            var hasChanged = false;
            foreach (var update in _requests.Identities)
                hasChanged |= await TryWriteIdentityAsync(runtime, update, ct);
            if (hasChanged)
                monitor.RequestRefresh();
        }
    }

    /// <summary>Deletes the volumes of withdrawn tasks whose containers were removed externally.</summary>
    public async Task SweepAsync(CancellationToken ct)
    {
        while (agent.Runtime is DockerRuntime docker)
        {
            await Task.Delay(SweepInterval, agent.Clock, ct);
            try
            {
                if (await docker.SweepVolumesAsync(task => runners.Find(task) is not null, ct))
                    monitor.RequestRefresh();
            }
            catch (Exception e) when (e is RuntimeException or IOException or UnauthorizedAccessException)
            {
                LogRetry(e.Message);
            }
        }
    }

    private void VolumesChanged()
    {
        _identitiesDue.Set();
        monitor.RequestRefresh();
    }

    private async Task<bool> TryWriteIdentityAsync(
        IVolumeRuntime runtime, VolumeIdentityUpdate update, CancellationToken ct)
    {
        try
        {
            return await runtime.LocateVolumeAsync(update.Volume, ct) is { } data
                && VolumeIdentityFile.Update(data, update.Identity);
        }
        catch (Exception e) when (e is RuntimeException or IOException or UnauthorizedAccessException)
        {
            LogRetry(e.Message);
            return false;
        }
    }

    /// <returns>null if the removal must be retried</returns>
    private async Task<VolumeRemovalResult?> TryRemoveAsync(
        IVolumeRuntime runtime, VolumeRemoval request, CancellationToken ct)
    {
        if (monitor.Current is not { RuntimeError.Length: 0 } node)
            return null;
        if (request.Volume.Place is not null)
            return new VolumeRemovalResult { RemovalId = request.Id, Error = await DiscardAsync(runtime, request, ct) };
        if (request.Volume.HasBecomeCurrent(node.Volumes?.Find(request.Volume.EngineName)))
            return new VolumeRemovalResult
            {
                RemovalId = request.Id, Error = "it became the current copy after the cluster backup was taken",
            };
        try
        {
            // The runtime skips a stale copy that has a higher generation than the request, so pass the maximum.
            await runtime.RemoveVolumeAsync(request.Volume with { Generation = long.MaxValue }, ct);
            LogRemoved(request.Volume.EngineName);
            return new VolumeRemovalResult { RemovalId = request.Id };
        }
        catch (RuntimeException e) when (e.Failure == RuntimeFailure.Rejected)
        {
            return new VolumeRemovalResult { RemovalId = request.Id, Error = e.Message };
        }
        catch (RuntimeException e)
        {
            LogRetry(e.Message);
            return null;
        }
    }

    /// <summary>Deletes the files that an unfinished move or restore has left beside a folder.</summary>
    /// <returns>the error; empty if they are gone</returns>
    private static async Task<string> DiscardAsync(IVolumeRuntime runtime, VolumeRemoval request, CancellationToken ct)
    {
        try
        {
            using var replacement = await FolderReplacement.OpenAsync(runtime, request.Volume, ct);
            await Task.Run(() => replacement?.Discard(), ct);
            return "";
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or RuntimeException)
        {
            return e is FileNotFoundException ? "" : e.Message;
        }
    }

    [LoggerMessage(LogLevel.Information, "removed volume {Volume} on the managers' request")]
    private partial void LogRemoved(string volume);

    [LoggerMessage(LogLevel.Debug, "a volume request to the engine failed and is retried: {Error}")]
    private partial void LogRetry(string error);
}
