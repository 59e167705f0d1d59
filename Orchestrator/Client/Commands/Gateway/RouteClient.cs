using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Gateway;

internal static class RouteClient
{
    private const string Settings = "/swarmnet/v1/gateway";

    /// <param name="service">null for all services</param>
    public static Task<IReadOnlyList<RouteDto>> ListRoutesAsync(
        this ApiClient api, string? service, bool diagnose, CancellationToken ct) => api.GetAsync(
        ApiQuery.With("/swarmnet/v1/routes", ("service", service), ("diagnose", diagnose ? "true" : null)),
        () => RouteJson.Wire.IReadOnlyListRouteDto, ct);

    /// <param name="subject">the query argument that selects the services</param>
    /// <param name="index">null for the current state</param>
    public static Task<PendingNodesDto> ListPendingNodesAsync(
        this ApiClient api, (string, string?) subject, ulong? index, CancellationToken ct) => api.GetAsync(
        ApiQuery.With($"{Settings}/pending", subject, ("index", index is { } value ? Numbers.Text(value) : null)),
        () => RouteJson.Wire.PendingNodesDto, ct);

    public static Task<ApiDocument<GatewaySettingsDto>> InspectGatewayAsync(this ApiClient api, CancellationToken ct) =>
        api.GetDocumentAsync(Settings, () => RouteJson.Wire.GatewaySettingsDto, ct);

    public static Task UpdateGatewayAsync(this ApiClient api, GatewaySettingsDto settings, CancellationToken ct) =>
        api.PostAsync($"{Settings}/update", ApiBody.Of(settings, RouteJson.Wire.GatewaySettingsDto), ct);
}
