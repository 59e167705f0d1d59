using System.Globalization;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Networks;

internal sealed class PruneFilter(ListFilters filters, DateTimeOffset now)
{
    private readonly DateTimeOffset? _until = filters["until"] switch
    {
        [] => null,
        [var text] => ParseTime(text, now),
        _ => throw ApiException.Bad("Invalid filter 'until': more than one until filter specified"),
    };

    public bool Matches(SwarmNetwork network) => Matches(network.Meta.CreatedAt, network.Spec.Labels);

    public bool Matches(DateTimeOffset createdAt, IReadOnlyDictionary<string, string> labels) =>
        (_until is not { } until || createdAt < until)
        && filters.Labels("label", labels)
        && (filters["label!"].Count == 0 || !filters.Labels("label!", labels));

    /// <summary>An age like <c>24h</c> or <c>1h30m</c>, unix seconds, or RFC 3339.</summary>
    private static DateTimeOffset ParseTime(string text, DateTimeOffset now)
    {
        if (ParseAge(text) is { } age && age < now - DateTimeOffset.MinValue)
            return now - age;
        if (decimal.TryParse(text, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var seconds)
            && seconds < DateTimeOffset.MaxValue.ToUnixTimeSeconds())
            return DateTimeOffset.UnixEpoch.AddTicks((long)(seconds * TimeSpan.TicksPerSecond));
        const DateTimeStyles utc = DateTimeStyles.AssumeUniversal | DateTimeStyles.AdjustToUniversal;
        return DateTimeOffset.TryParse(text, CultureInfo.InvariantCulture, utc, out var time)
            ? time
            : throw ApiException.Bad($"Invalid filter 'until={text}': expected a duration such as 24h, a Unix "
                + "timestamp, or a time such as 2026-11-20T17:00:00Z");
    }

    private static TimeSpan? ParseAge(string text)
    {
        var rest = text.AsSpan();
        var total = 0.0;
        while (!rest.IsEmpty)
        {
            var digits = rest.IndexOfAnyExcept(DecimalText.Characters);
            if (digits <= 0 || !double.TryParse(
                rest[..digits], NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var number))
                return null;
            var isMilliseconds = rest[digits..].StartsWith("ms");
            if (SecondsIn(isMilliseconds ? "ms" : rest.Slice(digits, 1)) is not { } unit)
                return null;
            total += number * unit;
            rest = rest[(digits + (isMilliseconds ? 2 : 1))..];
        }
        return text.Length > 0 && total < TimeSpan.MaxValue.TotalSeconds ? TimeSpan.FromSeconds(total) : null;
    }

    private static double? SecondsIn(ReadOnlySpan<char> unit) => unit switch
    {
        "ms" => 0.001,
        "s" => 1,
        "m" => 60,
        "h" => 3600,
        _ => null,
    };
}
