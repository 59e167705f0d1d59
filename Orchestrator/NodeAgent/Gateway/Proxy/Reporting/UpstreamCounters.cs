using System.Collections.Concurrent;

namespace Orchestrator.NodeAgent.Gateway.Proxy.Reporting;

/// <summary>The counters of one service, by caller and by revision. A service without traffic allocates none.</summary>
internal sealed class UpstreamCounters(ServiceId service)
{
    /// <summary>Further callers count as unknown.</summary>
    private const int MaxCallers = 1000;

    /// <summary>The counters of older revisions are dropped.</summary>
    private const int MaxRevisions = 16;

    private const int StatusClasses = 5;

    private readonly Lock _gate = new();
    private CallerCounts? _gateway;
    private ConcurrentDictionary<string, CallerCounts>? _callers;
    private volatile RevisionCounts[] _revisions = [];

    public void Count(Exchange exchange)
    {
        var counts = exchange.Route is null ? OfCaller(exchange.CallerId) : LazyInitializer.EnsureInitialized(
            ref _gateway, static () => new CallerCounts());
        var latency = exchange.Latency;
        var bucket = 0;
        while (bucket < RequestCounters.Bounds.Length && latency.TotalSeconds > RequestCounters.Bounds[bucket])
            bucket++;
        var statusClass = exchange.HasFailedLate ? StatusClasses : Math.Clamp(exchange.Status / 100, 1, StatusClasses);
        Interlocked.Increment(ref counts.Statuses[statusClass - 1]);
        Interlocked.Increment(ref counts.Buckets[bucket]);
        Interlocked.Add(ref counts.Ticks, latency.Ticks);
        if (exchange.AttemptCount > 1)
            Interlocked.Add(ref counts.Retries, exchange.AttemptCount - 1);
        if (exchange.IsLimited)
            Interlocked.Increment(ref counts.Limited);
    }

    /// <param name="isNew">false if the attempt was counted as a success before</param>
    public void CountAttempt(ulong revision, bool isNew, bool hasFailed)
    {
        var counts = OfRevision(revision);
        if (isNew)
            Interlocked.Increment(ref counts.Attempts);
        if (hasFailed)
            Interlocked.Increment(ref counts.Failures);
    }

    public IEnumerable<RequestCounters> Requests()
    {
        if (_gateway is { } gateway)
            yield return Report(RequestCounters.GatewayCaller, gateway);
        foreach (var (caller, counts) in _callers?.ToArray() ?? [])
            yield return Report(caller, counts);
    }

    public IEnumerable<AttemptCounters> Attempts() => _revisions.Select(counts => new AttemptCounters
    {
        Service = service, Revision = counts.Revision, Failures = counts.Failures, Attempts = counts.Attempts,
    });

    private RequestCounters Report(string caller, CallerCounts counts) => new()
    {
        Service = service,
        Caller = caller,
        Statuses = [.. counts.Statuses],
        Buckets = [.. counts.Buckets],
        Seconds = (double)counts.Ticks / TimeSpan.TicksPerSecond,
        Retries = counts.Retries,
        Limited = counts.Limited,
    };

    private CallerCounts OfCaller(string caller)
    {
        var callers = LazyInitializer.EnsureInitialized(ref _callers, static () => new(StringComparer.Ordinal));
        return callers.TryGetValue(caller, out var counts) ? counts : callers.GetOrAdd(
            callers.Count < MaxCallers ? caller : RequestCounters.UnknownCaller, static _ => new CallerCounts());
    }

    private RevisionCounts OfRevision(ulong revision)
    {
        if (Find() is { } known)
            return known;
        lock (_gate)
        {
            if (Find() is null)
                _revisions = [new RevisionCounts(revision), .. _revisions.Take(MaxRevisions - 1)];
            return Find()!;
        }

        RevisionCounts? Find()
        {
            foreach (var counts in _revisions)
                if (counts.Revision == revision)
                    return counts;
            return null;
        }
    }

    private sealed class CallerCounts
    {
        public readonly long[] Statuses = new long[StatusClasses];
        public readonly long[] Buckets = new long[RequestCounters.Bounds.Length + 1];
        public long Ticks;
        public long Retries;
        public long Limited;
    }

    private sealed class RevisionCounts(ulong revision)
    {
        public long Attempts;
        public long Failures;

        public ulong Revision => revision;
    }
}
