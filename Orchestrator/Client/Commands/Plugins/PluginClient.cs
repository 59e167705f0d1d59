using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Plugins;

internal static class PluginClient
{
    private const string Collection = "swarmnet/v1/plugins";

    public static ArgumentKind Kind { get; } = new("plugin", async (api, ct) =>
        (await api.ListPluginsAsync(ct)).Select(plugin => plugin.Name));

    public static Task<IReadOnlyList<ClusterPluginDto>> ListPluginsAsync(this ApiClient api, CancellationToken ct) =>
        api.GetAsync($"/{Collection}", () => PluginJson.Wire.IReadOnlyListClusterPluginDto, ct);

    public static Task<ApiDocument<ClusterPluginDto>> InspectPluginAsync(
        this ApiClient api, string name, CancellationToken ct) =>
        api.GetDocumentAsync(ApiQuery.Path(Collection, name), () => PluginJson.Wire.ClusterPluginDto, ct);

    public static Task<PluginUpdateResponseDto> UpdatePluginAsync(
        this ApiClient api, string name, PluginUpdateDto update, bool enables, CancellationToken ct) =>
        api.PostAsync(
            ApiQuery.Path(Collection, name, enables ? "/enable" : "/set"),
            ApiBody.Of(update, PluginJson.Wire.PluginUpdateDto), PluginJson.Wire.PluginUpdateResponseDto, ct);

    public static Task DisablePluginAsync(this ApiClient api, string name, CancellationToken ct) =>
        api.PostAsync(ApiQuery.Path(Collection, name, "/disable"), body: null, ct);
}
