using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Control.Stacks;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Volumes.Paths;

/// <summary>Stores the <see cref="StackPathTable"/> that a client sends with a deployment.</summary>
internal sealed class PathTableEndpoints(ApiContext context)
{
    private const int MaxPaths = 5000;
    private const int MaxLength = 4096;

    public void Map(IEndpointRouteBuilder routes) =>
        routes.MapPost("/swarmnet/v1/stacks/{id}/paths", StoreAsync).Requires(Verb.Update, "service");

    public static List<RecordedPathDto> PathsOf(StateSnapshot state, string stack) =>
    [
        .. from path in StackPathTables.Find(state, stack)?.Paths ?? []
           select new RecordedPathDto { Path = path.Path, Source = path.Source, VolumePath = path.VolumePath },
    ];

    private async Task StoreAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var request = await RequestBody.ReadAsync(http, PathJson.Wire.PathTableDto);
        await StoreAsync(manager, http.RouteText("id"), request, http.RequestAborted).ThenEmptyAsync(http);
    }

    public static Task StoreAsync(ManagerContext manager, string stack, PathTableDto request, CancellationToken ct)
    {
        if (request.Paths is not { Count: <= MaxPaths })
            throw ApiException.Bad($"Paths: expected a list of at most {MaxPaths} paths");
        ImmutableArray<RecordedPath> paths = [.. request.Paths.Select(FromDto)];
        return manager.CommitAsync(state => StackPathTables.Replace(state, stack, paths, manager.Time.GetUtcNow()), ct);
    }

    private static RecordedPath FromDto(RecordedPathDto? dto, int index)
    {
        if (dto is null || !IsProjectPath(dto.Path))
            throw ApiException.Bad($"Paths[{index}].Path: expected a relative path, such as ./data");
        if (!IsPath(dto.Source) || !dto.Source.StartsWith('/'))
            throw ApiException.Bad($"Paths[{index}].Source: expected an absolute path");
        if (dto.VolumePath is not (null or "") && !IsProjectPath(dto.VolumePath))
            throw ApiException.Bad($"Paths[{index}].VolumePath: expected a relative path, such as ./data");
        return new() { Path = dto.Path, Source = dto.Source, VolumePath = dto.VolumePath ?? "" };
    }

    private static bool IsProjectPath(string? text) => IsPath(text) && text is ['.', '/', _, ..] or ['~', ..];

    private static bool IsPath(string? text) =>
        text is { Length: > 0 and <= MaxLength } && !text.Contains('\0', StringComparison.Ordinal);
}
