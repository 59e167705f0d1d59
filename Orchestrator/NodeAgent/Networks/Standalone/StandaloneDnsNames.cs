using Microsoft.Extensions.Logging;
using Orchestrator.Core.Logging;
using Orchestrator.NodeAgent.Clustering;
using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.NodeAgent.Networks.Standalone;

/// <summary>Reports the DNS names of standalone containers. Only the engine knows them, not a network driver.</summary>
internal sealed partial class StandaloneDnsNames(AgentContext agent, StandaloneAttacher attacher, KnownNetworks known)
{
    /// <summary>How often all containers are checked for renames. In between, only unnamed ones are checked.</summary>
    internal static readonly TimeSpan Interval = TimeSpan.FromSeconds(30);

    /// <summary>The retry delay grows by this step while a container starts, usually for under a second.</summary>
    internal static readonly TimeSpan RetryStep = TimeSpan.FromMilliseconds(40);

    private readonly ILogger _log = agent.Loggers.For("Agents.Guests.GuestNames");
    private readonly Signal _changed = new(agent.Clock);
    private volatile ImmutableSortedDictionary<string, RoutedTask>? _lastAttached;

    public void OnNetworksChanged()
    {
        if (!ReferenceEquals(known.Current?.Attached, _lastAttached))
            _changed.Set();
    }

    public async Task RunAsync(IEngineAttachments engine, CancellationToken ct)
    {
        var retries = 0;
        long? lastFullCheck = null;
        while (true)
        {
            var attached = known.Current?.Attached;
            retries = ReferenceEquals(attached, _lastAttached) ? retries + 1 : 1;
            _lastAttached = attached;
            if (attached is null or { IsEmpty: true })
            {
                await _changed.WaitAsync(ct);
                continue;
            }
            var checksAll = lastFullCheck is not { } last || agent.Clock.GetElapsedTime(last) >= Interval;
            RoutedTask[] due = [.. attached.Values.Where(container => checksAll || container.Name.Length == 0)];
            var isDone = await ReportAsync(engine, due, ct);
            if (isDone && checksAll)
                lastFullCheck = agent.Clock.GetTimestamp();
            await _changed.WaitAsync(isDone || RetryStep * retries > Interval ? Interval : RetryStep * retries, ct);
        }
    }

    /// <returns>false if the report must be retried</returns>
    private async Task<bool> ReportAsync(IEngineAttachments engine, RoutedTask[] attached, CancellationToken ct)
    {
        if (attached.Length == 0)
            return true;
        try
        {
            var found = await engine.NamesAsync(attached.Select(container => container.Id.Value).ToHashSet(), ct);
            var isDone = true;
            foreach (var container in attached)
            {
                if (!found.TryGetValue(container.Id.Value, out var names))
                    isDone &= await ReleaseIfRemovedAsync(container, ct);
                else if (!names.SequenceEqual(container.Aliases.Prepend(container.Name)))
                    isDone &= await TrySetNamesAsync(container, names, ct);
            }
            return isDone;
        }
        catch (Exception e) when (e is RuntimeException or NetworkException or JoinException)
        {
            LogCheckFailed(e.Message);
            return false;
        }
    }

    private async Task<bool> TrySetNamesAsync(RoutedTask container, ImmutableArray<string> names, CancellationToken ct)
    {
        try
        {
            await attacher.SetNamesAsync(container, names, ct);
            return true;
        }
        catch (JoinException e)
        {
            LogNotRegistered(names[0], e.Message);
            return e.Failure is not (JoinFailure.Unreachable or JoinFailure.Unavailable);
        }
    }

    /// <summary>
    /// Releases the address of a container whose endpoint is gone, as after a reboot, so that its name stops resolving
    /// to it. A container without a name may still be joining, and is left to <see cref="StandaloneAttacher"/>.
    /// </summary>
    private async Task<bool> ReleaseIfRemovedAsync(RoutedTask container, CancellationToken ct)
    {
        if (container.Name.Length == 0 || (await agent.Network.EndpointsAsync(ct)).Any(container.Id.Value.StartsWith))
            return false;
        await attacher.LeaveAsync(container.Id.Value, ct);
        return true;
    }

    [LoggerMessage(Level = LogLevel.Debug, Message = "cannot check the names of attached containers: {Error}")]
    private partial void LogCheckFailed(string error);

    [LoggerMessage(Level = LogLevel.Warning, Message = "cannot register the DNS names of container {Name}: {Error}")]
    private partial void LogNotRegistered(string name, string error);
}
