using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Nodes;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Traffic;

/// <param name="Since">Unix seconds, like <paramref name="Until"/></param>
internal sealed record AccessLogQuery(
    string? Service, bool Follow, string Tail, string? Since, string? Until, string? Status);

internal static class TrafficClient
{
    public static Task<TrafficDto> GetTrafficAsync(this ApiClient api, CancellationToken ct) =>
        api.GetAsync("/swarmnet/v1/traffic", () => TrafficJson.Wire.TrafficDto, ct);

    public static async IAsyncEnumerable<ApiDocument<AccessLogLineDto>> StreamAccessLogAsync(
        this ApiClient api, AccessLogQuery query, [EnumeratorCancellation] CancellationToken ct)
    {
        await using var stream = await api.StreamAsync(PathOf("/swarmnet/v1/access-log", query), ct);
        using var lines = new StreamReader(stream);
        while (await ReadLineAsync(lines, ct) is { } line)
            yield return new(JsonNode.Parse(line)!, TrafficJson.Wire.AccessLogLineDto);
    }

    public static async Task<AccessSummaryDto> SummarizeAccessLogAsync(
        this ApiClient api, AccessLogQuery query, CancellationToken ct)
    {
        await using var stream = await api.StreamAsync(PathOf("/swarmnet/v1/access-log/summary", query), ct);
        using var lines = new StreamReader(stream);
        return JsonSerializer.Deserialize(
            await ReadLineAsync(lines, ct) ?? throw ConnectionLost(), TrafficJson.Wire.AccessSummaryDto)!;
    }

    public static ApiDocument<PathSummaryDto> DocumentOf(PathSummaryDto row) =>
        new(JsonSerializer.SerializeToNode(row, TrafficJson.Wire.PathSummaryDto)!, TrafficJson.Wire.PathSummaryDto);

    private static string PathOf(string route, AccessLogQuery query) => ApiQuery.With(
        route, ("service", query.Service), ("follow", query.Follow ? "1" : null), ("tail", query.Tail),
        ("since", query.Since), ("until", query.Until), ("status", query.Status));

    private static CliException ConnectionLost() => new(
        ExitCode.Unreachable, "the connection was lost while reading the access log", null,
        "To continue, run the command again with --since.");

    private static async Task<string?> ReadLineAsync(StreamReader lines, CancellationToken ct)
    {
        try
        {
            return await lines.ReadLineAsync(ct);
        }
        catch (Exception e) when (e is IOException or HttpRequestException)
        {
            throw ConnectionLost();
        }
    }
}
