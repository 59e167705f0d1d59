using System.Runtime.CompilerServices;
using System.Text.Json.Nodes;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Traffic;

/// <param name="Since">Unix seconds</param>
internal sealed record AccessLogQuery(string? Service, bool Follow, string Tail, string? Since, string? Status);

internal static class TrafficClient
{
    public static Task<TrafficDto> GetTrafficAsync(this ApiClient api, CancellationToken ct) =>
        api.GetAsync("/swarmnet/v1/traffic", () => TrafficJson.Wire.TrafficDto, ct);

    public static async IAsyncEnumerable<ApiDocument<AccessLogLineDto>> StreamAccessLogAsync(
        this ApiClient api, AccessLogQuery query, [EnumeratorCancellation] CancellationToken ct)
    {
        await using var stream = await api.StreamAsync(
            ApiQuery.With(
                "/swarmnet/v1/access-log", ("service", query.Service), ("follow", query.Follow ? "1" : null),
                ("tail", query.Tail), ("since", query.Since), ("status", query.Status)),
            ct);
        using var lines = new StreamReader(stream);
        while (await ReadLineAsync(lines, ct) is { } line)
            yield return new(JsonNode.Parse(line)!, TrafficJson.Wire.AccessLogLineDto);
    }

    private static async Task<string?> ReadLineAsync(StreamReader lines, CancellationToken ct)
    {
        try
        {
            return await lines.ReadLineAsync(ct);
        }
        catch (Exception e) when (e is IOException or HttpRequestException)
        {
            throw new CliException(ExitCode.Unreachable, "the connection was lost while reading the access log", null,
                "To continue, run the command again with --since.");
        }
    }
}
