using System.Text.Json;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Nodes;

internal static class NodeClient
{
    private const int MaxUpdateAttempts = 5;

    public static ArgumentKind Kind { get; } = new("node", async (api, ct) =>
        (await api.ListNodesAsync(null, ct)).Select(NameSearch.NameOf));

    public static Task<IReadOnlyList<NodeDto>> ListNodesAsync(
        this ApiClient api, string? filters, CancellationToken ct) =>
        api.GetAsync(ApiQuery.With("/nodes", ("filters", filters)), () => WireJson.Default.IReadOnlyListNodeDto, ct);

    public static Task<NodeDto> GetNodeAsync(this ApiClient api, string name, CancellationToken ct) =>
        api.GetAsync(ApiQuery.Path("nodes", name), () => WireJson.Default.NodeDto, ct);

    public static Task<ApiDocument<NodeDto>> InspectNodeAsync(this ApiClient api, string name, CancellationToken ct) =>
        api.GetDocumentAsync(ApiQuery.Path("nodes", name), () => WireJson.Default.NodeDto, ct);

    /// <summary>Fails if the spec changed since it was read. Version conflicts by agent reports are retried.</summary>
    /// <returns>warnings</returns>
    public static async Task<IReadOnlyList<string>> UpdateNodeAsync(
        this ApiClient api, NodeDto node, NodeSpecDto spec, bool force, CancellationToken ct)
    {
        for (var attempt = 1; ; attempt++)
            try
            {
                var response = await api.PostOptionalAsync(
                    ApiQuery.With(
                        ApiQuery.Path("nodes", node.Id, "/update"), ApiQuery.Version(node.Version.Index),
                        ("force", force ? "1" : null)),
                    ApiBody.Of(spec, WireJson.Default.NodeSpecDto), WireJson.Default.ServiceUpdateResponseDto, ct);
                return response?.Warnings ?? [];
            }
            catch (CliException e) when (e.Code == ErrorCodes.VersionConflict && attempt < MaxUpdateAttempts)
            {
                var current = await api.GetNodeAsync(node.Id, ct);
                if (JsonOf(current.Spec) != JsonOf(node.Spec))
                    throw;
                node = current;
            }

        static string JsonOf(NodeSpecDto value) => JsonSerializer.Serialize(value, WireJson.Default.NodeSpecDto);
    }

    /// <summary>Requests the data, in all namespaces, that removing the node would leave on its host.</summary>
    public static Task<NodeRemovalDto> CheckNodeRemovalAsync(this ApiClient api, string name, CancellationToken ct) =>
        api.GetAsync(
            ApiQuery.Path("swarmnet/v1/nodes", name, "/removal"), () => NodeReplacementJson.Wire.NodeRemovalDto, ct);

    /// <summary>If the connected manager is the leader, completes when another one is.</summary>
    public static Task TransferLeadershipAsync(this ApiClient api, CancellationToken ct) =>
        api.PostAsync("/swarmnet/v1/transfer-leadership", body: null, ct);

    public static Task RemoveNodeAsync(this ApiClient api, string name, bool force, CancellationToken ct) =>
        api.DeleteAsync(ApiQuery.With(ApiQuery.Path("nodes", name), ("force", force ? "1" : null)), ct);
}
