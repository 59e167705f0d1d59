namespace Orchestrator.Manager.Api.Traffic;

/// <summary>Sums the lines of an access log by service and path. Clients choose the paths, so their number is limited.
/// At the limit, the least significant half is merged into one row per service, and the totals stay exact.</summary>
internal sealed class AccessSummary
{
    public const int MaxPaths = 2000;
    public const string OtherPaths = "(other)";

    private const int MaxWarnings = 100;

    private readonly Dictionary<(string Service, string Path), Totals> _paths = [];
    private readonly Dictionary<string, Totals> _others = new(StringComparer.Ordinal);
    private readonly List<string> _warnings = [];

    public void Add(AccessLogLineDto line)
    {
        if (line.Warning is { } warning)
        {
            if (_warnings.Count < MaxWarnings)
                _warnings.Add(warning);
            return;
        }
        var key = (line.Service ?? "", PathPatterns.Of(line.Path ?? ""));
        if (_paths.Count >= MaxPaths && !_paths.ContainsKey(key))
            MergeRarePaths();
        (_paths.Entry(key) ??= new()).Add(line);
    }

    public AccessSummaryDto ToDto() => new()
    {
        Paths =
        [
            .. _paths.Select(pair => pair.Value.ToDto(pair.Key.Service, pair.Key.Path))
                .Concat(_others.Select(pair => pair.Value.ToDto(pair.Key, OtherPaths)))
                .OrderByDescending(row => row.Errors).ThenByDescending(row => row.Requests)
                .ThenBy(row => row.Service, StringComparer.Ordinal).ThenBy(row => row.Path, StringComparer.Ordinal),
        ],
        Warnings = _others.Count == 0
            ? _warnings
            : [.. _warnings, $"there are more than {MaxPaths} paths, so requests for rare ones count as {OtherPaths}"],
    };

    /// <summary>Keeps the paths with the most requests, and those with the most errors.</summary>
    private void MergeRarePaths()
    {
        var failing = _paths.Where(pair => pair.Value.Errors > 0).OrderByDescending(pair => pair.Value.Errors);
        var kept = failing.Take(MaxPaths / 4).Concat(_paths.OrderByDescending(pair => pair.Value.Requests))
            .Select(pair => pair.Key).Distinct().Take(MaxPaths / 2).ToHashSet();
        foreach (var (key, totals) in _paths)
            if (!kept.Contains(key) && _paths.Remove(key))
                (_others.Entry(key.Service) ??= new()).Add(totals);
    }

    private sealed class Totals
    {
        /// <summary>The ratio between the bounds of a histogram bucket, which limits a percentile's error.</summary>
        private const double Growth = 1.05;

        private const double MinMs = 0.01;
        private const double MaxMs = 24 * 3600 * 1000;

        /// <summary>For each bucket, its count and its longest duration.</summary>
        private readonly Dictionary<int, (long Count, double Max)> _durations = [];
        private long _retries;

        public long Requests { get; private set; }

        public long Errors { get; private set; }

        public void Add(AccessLogLineDto line)
        {
            Requests++;
            Errors += line.Status >= StatusCodes.Status500InternalServerError ? 1 : 0;
            _retries += line.Attempts > 1 ? line.Attempts.Value - 1 : 0;
            // The duration of a WebSocket is that of its whole connection.
            if (line is { DurationMs: { } ms, Status: not StatusCodes.Status101SwitchingProtocols })
                AddDurations((int)Math.Floor(Math.Log(Math.Clamp(ms, MinMs, MaxMs), Growth)), 1, ms);
        }

        public void Add(Totals other)
        {
            Requests += other.Requests;
            Errors += other.Errors;
            _retries += other._retries;
            foreach (var (bucket, (count, max)) in other._durations)
                AddDurations(bucket, count, max);
        }

        public PathSummaryDto ToDto(string service, string path) => new()
        {
            Service = service, Path = path, Requests = Requests, Errors = Errors, Retries = _retries, P95Ms = P95(),
        };

        private void AddDurations(int bucket, long count, double max)
        {
            ref var known = ref _durations.Entry(bucket);
            known = (known.Count + count, Math.Max(known.Max, max));
        }

        private double? P95()
        {
            var slower = _durations.Values.Sum(bucket => bucket.Count) / 20;
            foreach (var (count, max) in _durations.Values.OrderByDescending(bucket => bucket.Max))
                if ((slower -= count) < 0)
                    return max;
            return null;
        }
    }
}
