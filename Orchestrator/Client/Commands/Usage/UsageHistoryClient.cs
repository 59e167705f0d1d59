using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Usage;

/// <summary>API calls for the usage history. Periods are in seconds; null is the server's default.</summary>
internal static class UsageHistoryClient
{
    public static Task<UsageHistoryDto> GetServiceUsageAsync(
        this ApiClient api, string id, ulong? period, CancellationToken ct) =>
        GetAsync(api, ApiQuery.Path("swarmnet/v1/services", id, "/usage"), period,
            () => UsageHistoryJson.Wire.UsageHistoryDto, ct);

    public static Task<UsageHistoryDto> GetNodeUsageAsync(
        this ApiClient api, string id, ulong? period, CancellationToken ct) =>
        GetAsync(api, ApiQuery.Path("swarmnet/v1/nodes", id, "/usage"), period,
            () => UsageHistoryJson.Wire.UsageHistoryDto, ct);

    public static Task<RecommendationDto> GetRecommendationAsync(
        this ApiClient api, string id, ulong? period, CancellationToken ct) =>
        GetAsync(api, ApiQuery.Path("swarmnet/v1/services", id, "/recommendation"), period,
            () => UsageHistoryJson.Wire.RecommendationDto, ct);

    public static JsonNode? ToJson(UsageHistoryDto value) =>
        JsonSerializer.SerializeToNode(value, UsageHistoryJson.Wire.UsageHistoryDto);

    public static JsonNode? ToJson(IReadOnlyList<RecommendationDto> value) =>
        JsonSerializer.SerializeToNode(value, UsageHistoryJson.Wire.IReadOnlyListRecommendationDto);

    private static Task<T> GetAsync<T>(
        ApiClient api, string path, ulong? period, Func<JsonTypeInfo<T>> type, CancellationToken ct) =>
        api.GetAsync(ApiQuery.With(path, ("period", period is { } seconds ? Numbers.Text(seconds) : null)), type, ct);
}
