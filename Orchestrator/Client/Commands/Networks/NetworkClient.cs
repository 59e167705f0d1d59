using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Networks;

internal static class NetworkClient
{
    public static ArgumentKind Kind { get; } = new("network", async (api, ct) =>
        (await api.ListNetworksAsync(null, ct)).Select(network => network.Name));

    /// <summary>Lists the networks of the cluster and of this host.</summary>
    public static Task<IReadOnlyList<NetworkDto>> ListNetworksAsync(
        this ApiClient api, string? filters, CancellationToken ct) =>
        api.GetAsync(
            ApiQuery.With("/networks", ("filters", filters)), () => WireJson.Default.IReadOnlyListNetworkDto, ct);

    public static Task<NetworkDto> GetClusterNetworkAsync(this ApiClient api, string name, CancellationToken ct) =>
        api.GetAsync(
            ApiQuery.With(ApiQuery.Path("networks", name), ("scope", "swarm")), () => WireJson.Default.NetworkDto, ct);

    public static Task<ApiDocument<NetworkDto>> InspectNetworkAsync(
        this ApiClient api, string name, bool verbose, CancellationToken ct) =>
        api.GetDocumentAsync(
            ApiQuery.With(ApiQuery.Path("networks", name), ("verbose", verbose ? "true" : null)),
            () => WireJson.Default.NetworkDto, ct);

    public static Task<NetworkCreateResponseDto> CreateNetworkAsync(
        this ApiClient api, NetworkCreateDto request, CancellationToken ct) =>
        api.PostAsync(
            "/networks/create", ApiBody.Of(request, WireJson.Default.NetworkCreateDto),
            WireJson.Default.NetworkCreateResponseDto, ct);

    public static Task RemoveNetworkAsync(this ApiClient api, string name, CancellationToken ct) =>
        api.DeleteAsync(ApiQuery.Path("networks", name), ct);

    /// <param name="action"><c>share</c> or <c>unshare</c></param>
    public static Task ChangeSharingAsync(
        this ApiClient api, string name, string action, IEnumerable<string> namespaces, CancellationToken ct) =>
        api.PostAsync(
            ApiQuery.With(
                $"/swarmnet/v1/networks/{Uri.EscapeDataString(name)}/{action}",
                [.. namespaces.Select(ns => ("namespace", (string?)ns))]),
            body: null, ct);

    public static Task<NetworkPruneResponseDto> PruneNetworksAsync(
        this ApiClient api, string? filters, CancellationToken ct) =>
        api.PostAsync(
            ApiQuery.With("/networks/prune", ("filters", filters)), body: null,
            WireJson.Default.NetworkPruneResponseDto, ct);
}
