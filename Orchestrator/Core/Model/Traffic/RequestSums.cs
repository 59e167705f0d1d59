namespace Orchestrator.Core.Model;

/// <summary>Arithmetic on <see cref="RequestCounters"/>. A missing status class or bucket counts as zero.</summary>
public static class RequestSums
{
    public const int StatusClasses = 5;

    public static long Total(this RequestCounters counters) => counters.Statuses.Sum();

    /// <summary>Responses with a status of 5xx.</summary>
    public static long Errors(this RequestCounters counters) => counters.Statuses.ElementAtOrDefault(StatusClasses - 1);

    /// <param name="other">null counts as zero</param>
    public static RequestCounters Plus(this RequestCounters counters, RequestCounters? other) =>
        other is null ? counters : Combine(counters, other, 1);

    /// <summary>The increase since an earlier reading. Counters that have decreased were reset.</summary>
    public static RequestCounters Since(this RequestCounters counters, RequestCounters? earlier) =>
        earlier is null || counters.Total() < earlier.Total() ? counters : Combine(counters, earlier, -1);

    /// <summary>Interpolates within a bucket, as Prometheus does. The last bucket yields the highest bound.</summary>
    /// <param name="buckets">counts or rates for <see cref="RequestCounters.Bounds"/></param>
    /// <returns>seconds, or null without requests</returns>
    public static double? Quantile(IReadOnlyList<double> buckets, double quantile)
    {
        var (bounds, rank) = (RequestCounters.Bounds, buckets.Sum() * quantile);
        if (rank <= 0)
            return null;
        for (var index = 0; index < Math.Min(bounds.Length, buckets.Count); rank -= buckets[index++])
        {
            var lower = index == 0 ? 0 : bounds[index - 1];
            if (rank <= buckets[index])
                return lower + ((bounds[index] - lower) * rank / buckets[index]);
        }
        return bounds[^1];
    }

    private static RequestCounters Combine(RequestCounters first, RequestCounters second, int sign) => first with
    {
        Statuses = Combine(first.Statuses, second.Statuses, sign),
        Buckets = Combine(first.Buckets, second.Buckets, sign),
        Seconds = Math.Max(0, first.Seconds + (sign * second.Seconds)),
        Retries = Math.Max(0, first.Retries + (sign * second.Retries)),
        Limited = Math.Max(0, first.Limited + (sign * second.Limited)),
    };

    private static ImmutableArray<long> Combine(ImmutableArray<long> first, ImmutableArray<long> second, int sign) =>
    [
        .. Enumerable.Range(0, Math.Max(first.Length, second.Length))
            .Select(index => Math.Max(0, first.ElementAtOrDefault(index) + (sign * second.ElementAtOrDefault(index)))),
    ];
}
