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

    /// <summary>Docker's client sends the text as it was typed, so its time zone is unknown.</summary>
    private static DateTimeOffset ParseTime(string text, DateTimeOffset now)
    {
        try
        {
            return TimeSyntax.Parse(text, now, TimeZoneInfo.Utc);
        }
        catch (FormatException)
        {
            throw ApiException.Bad($"Invalid filter 'until={text}': expected a duration such as 24h, a Unix "
                + "timestamp, or a time such as 2026-11-20T17:00:00Z");
        }
    }
}
