using Microsoft.Extensions.Logging;
using Orchestrator.Core.Logging;
using Orchestrator.NodeAgent.Clustering;
using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.NodeAgent.Networks.Guests;

/// <summary>
/// Reports the DNS names of guests (standalone containers) to the managers. A network driver does not receive them, so
/// they are read from the engine once the container has started.
/// </summary>
internal sealed partial class GuestNames(AgentContext agent, GuestAttacher attacher, KnownNetworks known)
{
    /// <summary>The interval for checking all containers, which finds those that were renamed.</summary>
    internal static readonly TimeSpan Interval = TimeSpan.FromSeconds(30);

    /// <summary>Grows linearly while a container is starting, which usually takes less than a second.</summary>
    internal static readonly TimeSpan RetryStep = TimeSpan.FromMilliseconds(40);

    private readonly ILogger _log = agent.Loggers.For("Agents.Guests.GuestNames");
    private readonly Signal _changed = new(agent.Clock);
    private volatile ImmutableSortedDictionary<string, RoutedTask>? _seen;

    public void OnNetworksChanged()
    {
        if (!ReferenceEquals(known.Current?.Guests, _seen))
            _changed.Set();
    }

    public async Task RunAsync(IEngineAttachments engine, CancellationToken ct)
    {
        var retries = 0;
        long? checkedAll = null;
        while (true)
        {
            var guests = known.Current?.Guests;
            retries = ReferenceEquals(guests, _seen) ? retries + 1 : 1;
            _seen = guests;
            if (guests is null or { IsEmpty: true })
            {
                await _changed.WaitAsync(ct);
                continue;
            }
            var all = checkedAll is not { } last || agent.Clock.GetElapsedTime(last) >= Interval;
            var isDone = await ReportAsync(engine, [.. guests.Values.Where(row => all || row.Name.Length == 0)], ct);
            if (isDone && all)
                checkedAll = agent.Clock.GetTimestamp();
            await _changed.WaitAsync(isDone || RetryStep * retries > Interval ? Interval : RetryStep * retries, ct);
        }
    }

    /// <returns>false if the report must be retried</returns>
    private async Task<bool> ReportAsync(IEngineAttachments engine, RoutedTask[] guests, CancellationToken ct)
    {
        if (guests.Length == 0)
            return true;
        try
        {
            var found = await engine.NamesAsync(guests.Select(guest => guest.Id.Value).ToHashSet(), ct);
            var isDone = true;
            foreach (var guest in guests)
            {
                if (!found.TryGetValue(guest.Id.Value, out var names))
                    isDone &= await ReleaseIfRemovedAsync(guest, ct);
                else if (!names.SequenceEqual(guest.Aliases.Prepend(guest.Name)))
                    isDone &= await TrySetNamesAsync(guest, names, ct);
            }
            return isDone;
        }
        catch (Exception e) when (e is RuntimeException or NetworkException or JoinException)
        {
            LogCheckFailed(e.Message);
            return false;
        }
    }

    private async Task<bool> TrySetNamesAsync(RoutedTask guest, ImmutableArray<string> names, CancellationToken ct)
    {
        try
        {
            await attacher.SetNamesAsync(guest, names, ct);
            return true;
        }
        catch (JoinException e)
        {
            LogNotRegistered(names[0], e.Message);
            return e.Failure is not (JoinFailure.Unreachable or JoinFailure.Unavailable);
        }
    }

    /// <summary>
    /// After a reboot a name would resolve to the container's former address too. An endpoint without a name may still
    /// be joining, and is left to <see cref="GuestAttacher"/>.
    /// </summary>
    private async Task<bool> ReleaseIfRemovedAsync(RoutedTask guest, CancellationToken ct)
    {
        if (guest.Name.Length == 0 || (await agent.Network.EndpointsAsync(ct)).Any(guest.Id.Value.StartsWith))
            return false;
        await attacher.LeaveAsync(guest.Id.Value, ct);
        return true;
    }

    [LoggerMessage(Level = LogLevel.Debug, Message = "cannot check the names of attached containers: {Error}")]
    private partial void LogCheckFailed(string error);

    [LoggerMessage(Level = LogLevel.Warning, Message = "cannot register the DNS names of container {Name}: {Error}")]
    private partial void LogNotRegistered(string name, string error);
}
