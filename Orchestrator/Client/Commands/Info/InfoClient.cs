using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Info;

internal static class InfoClient
{
    private const string LogLevelPath = "/swarmnet/v1/log-level";

    public static Task<InfoDto> GetInfoAsync(this ApiClient api, CancellationToken ct) =>
        api.GetAsync("/info", () => WireJson.Default.InfoDto, ct);

    public static Task<ApiDocument<InfoDto>> InspectInfoAsync(this ApiClient api, CancellationToken ct) =>
        api.GetDocumentAsync("/info", () => WireJson.Default.InfoDto, ct);

    public static Task<EngineVersionDto> GetVersionAsync(this ApiClient api, CancellationToken ct) =>
        api.GetAsync("/version", () => WireJson.Default.EngineVersionDto, ct);

    public static Task<FeaturesDto> GetFeaturesAsync(this ApiClient api, CancellationToken ct) =>
        api.GetAsync("/swarmnet/v1/features", () => FeatureJson.Wire.FeaturesDto, ct);

    public static Task<LogLevelDto> GetLogLevelAsync(this ApiClient api, CancellationToken ct) =>
        api.GetAsync(LogLevelPath, () => WireJson.Default.LogLevelDto, ct);

    public static Task<LogLevelDto> SetLogLevelAsync(this ApiClient api, LogLevelDto level, CancellationToken ct) =>
        api.PostAsync(LogLevelPath, ApiBody.Of(level, WireJson.Default.LogLevelDto), WireJson.Default.LogLevelDto, ct);
}
