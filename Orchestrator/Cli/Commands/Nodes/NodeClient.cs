using Orchestrator.Api.Contracts;
using Orchestrator.Cli.Client;

namespace Orchestrator.Cli.Commands.Nodes;

/// <summary>API calls for nodes.</summary>
internal static class NodeClient
{
    public static ArgumentKind Kind { get; } = new("node", async (api, ct) =>
        (await api.ListNodesAsync(null, ct)).Select(NameSearch.NameOf));

    public static Task<IReadOnlyList<NodeDto>> ListNodesAsync(
        this ApiClient api, string? filters, CancellationToken ct) =>
        api.GetAsync(ApiQuery.With("/nodes", ("filters", filters)), () => WireJson.Default.IReadOnlyListNodeDto, ct);

    public static Task<NodeDto> GetNodeAsync(this ApiClient api, string name, CancellationToken ct) =>
        api.GetAsync(ApiQuery.Path("nodes", name), () => WireJson.Default.NodeDto, ct);

    public static Task<ApiDocument<NodeDto>> InspectNodeAsync(this ApiClient api, string name, CancellationToken ct) =>
        api.GetDocumentAsync(ApiQuery.Path("nodes", name), () => WireJson.Default.NodeDto, ct);

    /// <summary>Stores the node's spec. Fails if the node has changed since it was read.</summary>
    public static Task UpdateNodeAsync(this ApiClient api, NodeDto node, bool force, CancellationToken ct) =>
        api.PostAsync(
            ApiQuery.With(
                ApiQuery.Path("nodes", node.Id, "/update"), ApiQuery.Version(node.Version.Index),
                ("force", force ? "1" : null)),
            ApiBody.Of(node.Spec, WireJson.Default.NodeSpecDto), ct);

    public static Task RemoveNodeAsync(this ApiClient api, string name, bool force, CancellationToken ct) =>
        api.DeleteAsync(ApiQuery.With(ApiQuery.Path("nodes", name), ("force", force ? "1" : null)), ct);
}
