using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Volumes;

/// <summary>API calls for host paths that are pinned to the node with their data. The API calls them "bound".</summary>
internal static class PathClient
{
    private const string Collection = "/swarmnet/v1/paths";

    public static Task<UploadVerdictDto> CheckUploadAsync(
        this ApiClient api, UploadCheckDto upload, CancellationToken ct) => api.PostAsync(
        $"{Collection}/check-upload", ApiBody.Of(upload, PathJson.Wire.UploadCheckDto), PathJson.Wire.UploadVerdictDto,
        ct);

    /// <returns>an empty result if the caller may not mount the paths</returns>
    /// <param name="changes">requests <see cref="PathNodesDto.IsUnchanged"/></param>
    public static async Task<PathNodesDto> FindPathsAsync(
        this ApiClient api, IEnumerable<string> paths, CancellationToken ct, bool changes = false)
    {
        var query = ApiQuery.With(
            $"{Collection}/nodes",
            [.. paths.Select(path => ("path", (string?)path)), ("changes", changes ? "1" : null)]);
        return await OptionalCall.TryAsync(
            () => api.GetAsync(query, () => PathJson.Wire.PathNodesDto, ct), e => e.Status == 403) ?? new();
    }

    public static Task<BoundPathsDto> BindPathsAsync(
        this ApiClient api, PathBindRequestDto request, CancellationToken ct) =>
        api.PostAsync(
            $"{Collection}/bind", ApiBody.Of(request, PathJson.Wire.PathBindRequestDto), PathJson.Wire.BoundPathsDto,
            ct);

    public static Task<BoundPathsDto> ResetPathAsync(
        this ApiClient api, string path, string? node, CancellationToken ct) =>
        api.PostAsync(
            ApiQuery.With($"{Collection}/reset", ("path", path), ("node", node)), body: null,
            PathJson.Wire.BoundPathsDto, ct);

    /// <summary>One warning for each service whose host paths stay on the node when it is drained or removed.</summary>
    /// <param name="moves">the command moves or restores the bound paths</param>
    public static async Task<string> PathWarningsAsync(
        this ApiClient api, string node, bool moves, CancellationToken ct)
    {
        // The node command reports all errors.
        var pinned = await OptionalCall.TryAsync(
            () => api.GetAsync(
                ApiQuery.With(ApiQuery.Path("swarmnet/v1/nodes", node, "/paths"), ("moves", moves ? "1" : null)),
                () => PathJson.Wire.BoundPathsDto, ct),
            _ => true);
        return string.Concat((pinned?.Warnings ?? []).Select(warning => $"Warning: {warning}\n"));
    }
}
