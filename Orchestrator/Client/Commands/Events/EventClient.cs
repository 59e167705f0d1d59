using System.Text.Json.Nodes;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Events;

internal static class EventClient
{
    /// <param name="cursor">the last event received; takes precedence over <paramref name="since"/></param>
    /// <returns>one event per line: see <see cref="Parse"/></returns>
    public static Task<Stream> StreamEventsAsync(
        this ApiClient api, string? cursor, string? since, string? until, string? filters, CancellationToken ct) =>
        api.StreamAsync(
            ApiQuery.With(
                "/events", ("after", cursor), ("since", cursor is null ? since : null), ("until", until),
                ("filters", filters), ("tasks", "1"), ("gaps", "1")),
            ct);

    public static ApiDocument<EventDto> Parse(string line) => new(JsonNode.Parse(line)!, WireJson.Default.EventDto);
}
