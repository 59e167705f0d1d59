using Orchestrator.Client.Transport;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Commands.Volumes;

internal static class VolumeClient
{
    private const string Collection = "swarmnet/v1/volumes";

    public static ArgumentKind Kind { get; } = new("volume", async (api, ct) =>
        (await api.ListVolumesAsync(null, ct)).Select(volume => volume.Name));

    public static bool IsPath(string argument) => argument is ['/' or '.', ..];

    /// <param name="argument">the name of a volume, or a host path</param>
    public static string VolumeName(this Invocation cli, string argument) =>
        IsPath(argument) ? PathNames.OfHostPath(Path.GetFullPath(argument, cli.Context.Folder)) : argument;

    /// <param name="node">null: all nodes</param>
    public static Task<IReadOnlyList<ClusterVolumeDto>> ListVolumesAsync(
        this ApiClient api, string? node, CancellationToken ct) =>
        api.GetAsync(
            ApiQuery.With($"/{Collection}", ("node", node)), () => VolumeJson.Wire.IReadOnlyListClusterVolumeDto, ct);

    public static Task<ClusterVolumeDto> GetVolumeAsync(this ApiClient api, string name, CancellationToken ct) =>
        api.GetAsync(ApiQuery.Path(Collection, name), () => VolumeJson.Wire.ClusterVolumeDto, ct);

    public static Task<ApiDocument<ClusterVolumeDto>> InspectVolumeAsync(
        this ApiClient api, string name, CancellationToken ct) =>
        api.GetDocumentAsync(ApiQuery.Path(Collection, name), () => VolumeJson.Wire.ClusterVolumeDto, ct);

    public static Task ResetVolumeAsync(
        this ApiClient api, string name, string? node, string? copy, CancellationToken ct) =>
        api.PostAsync(
            ApiQuery.With(ApiQuery.Path(Collection, name, "/reset"), ("node", node), ("copy", copy)), body: null, ct);

    public static Task<VolumeMoveDto> MoveVolumeAsync(
        this ApiClient api, List<string> names, string node, string? from, CancellationToken ct) =>
        api.PostAsync(
            ApiQuery.With(
                ApiQuery.Path(Collection, names[0], "/move"),
                [("node", node), ("from", from), .. names.Skip(1).Select(name => ("with", (string?)name))]),
            body: null, VolumeJson.Wire.VolumeMoveDto, ct);

    public static Task<VolumeMoveDto> CancelVolumeMoveAsync(
        this ApiClient api, string name, string? from, CancellationToken ct) =>
        api.PostAsync(
            ApiQuery.With(ApiQuery.Path(Collection, name, "/move/cancel"), ("from", from)), body: null,
            VolumeJson.Wire.VolumeMoveDto, ct);

    public static Task<VolumeMoveDto> GetVolumeMoveAsync(this ApiClient api, string id, CancellationToken ct) =>
        api.GetAsync(ApiQuery.Path("swarmnet/v1/volume-moves", id), () => VolumeJson.Wire.VolumeMoveDto, ct);

    public static Task<NodeVolumeMovesDto> GetNodeVolumeMovesAsync(
        this ApiClient api, string node, CancellationToken ct) =>
        api.GetAsync(
            ApiQuery.Path("swarmnet/v1/nodes", node, "/volume-moves"), () => VolumeJson.Wire.NodeVolumeMovesDto, ct);

    public static Task RemoveVolumeAsync(
        this ApiClient api, string name, string? node, bool onlyStale, string? copy, bool force,
        CancellationToken ct) =>
        api.DeleteAsync(
            ApiQuery.With(
                ApiQuery.Path(Collection, name), ("node", node), ("stale", onlyStale ? "1" : null), ("copy", copy),
                ("force", force ? "1" : null)),
            ct);
}
