using Orchestrator.Client.Legacy;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Volumes;

/// <summary>API calls for host paths that are pinned to the node with their data. The API calls them "bound".</summary>
internal static class PathClient
{
    private const string Collection = "/swarmnet/v1/paths";

    /// <summary>Whether the manager lacks the route, which 0.4 or 0.5 added. In a namespace, the client replaces the
    /// 404 of an unknown route with <see cref="ApiErrors.NoNamespaces"/>, which has no HTTP status.</summary>
    public static bool IsUnsupported(CliException error) => LegacyErrors.IsUnknownRoute(error)
        || error is { Code: ErrorCodes.UpgradeRequired } or { Status: null, ExitCode: ExitCode.Failed };

    /// <param name="stack">the stack whose path table is included; null for none</param>
    /// <returns>an empty result if the manager is older than version 0.4</returns>
    public static async Task<BoundPathsDto> ListPathsAsync(this ApiClient api, string? stack, CancellationToken ct) =>
        await OptionalCall.TryAsync(
            () => api.GetAsync(ApiQuery.With(Collection, ("stack", stack)), () => PathJson.Wire.BoundPathsDto, ct),
            IsUnsupported) ?? new();

    public static Task RecordPathsAsync(this ApiClient api, string stack, PathTableDto table, CancellationToken ct) =>
        api.PostAsync(
            ApiQuery.Path("swarmnet/v1/stacks", stack, "/paths"), ApiBody.Of(table, PathJson.Wire.PathTableDto), ct);

    /// <returns>an empty result if the caller may not mount the paths, or the manager is older than 0.5</returns>
    public static async Task<PathNodesDto> FindPathsAsync(
        this ApiClient api, IEnumerable<string> paths, CancellationToken ct)
    {
        var query = ApiQuery.With($"{Collection}/nodes", [.. paths.Select(path => ("path", (string?)path))]);
        return await OptionalCall.TryAsync(
            () => api.GetAsync(query, () => PathJson.Wire.PathNodesDto, ct),
            e => IsUnsupported(e) || e.Status == 403) ?? new();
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
    public static async Task<string> PathWarningsAsync(this ApiClient api, string node, CancellationToken ct) =>
        string.Concat((await api.ListPathWarningsAsync(node, ct)).Select(warning => $"Warning: {warning}\n"));

    public static async Task<IReadOnlyList<string>> ListPathWarningsAsync(
        this ApiClient api, string node, CancellationToken ct)
    {
        // Versions before 0.4 pin no paths, and the node command reports all other errors.
        var pinned = await OptionalCall.TryAsync(
            () => api.GetAsync(
                ApiQuery.Path("swarmnet/v1/nodes", node, "/paths"), () => PathJson.Wire.BoundPathsDto, ct),
            _ => true);
        return pinned?.Warnings ?? [];
    }
}
