using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Control.Backups;
using Orchestrator.Control.Volumes;
using Orchestrator.Control.Volumes.Moves;
using Orchestrator.Control.Volumes.Paths;
using Orchestrator.Core.Access;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Backups;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Volumes;

/// <summary>
/// The API for the local volumes of all nodes, whereas Docker's <c>/volumes</c> covers one engine. A move transfers a
/// node's copy of a volume to another node. A reset makes tasks use an empty copy or another existing one, and marks
/// the replaced copy as stale without deleting it.
/// </summary>
internal sealed class VolumeEndpoints(ApiContext context)
{
    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet("/swarmnet/v1/volumes", ListAsync).Requires(Verb.Read, "volume");
        routes.MapGet("/swarmnet/v1/volumes/{name}", InspectAsync).Requires(Verb.Read, "volume");
        routes.MapDelete("/swarmnet/v1/volumes/{name}", RemoveAsync).Requires(Verb.Delete, "volume");
        routes.MapPost("/swarmnet/v1/volumes/{name}/reset", ResetAsync).Requires(Verb.Update, "volume");
        routes.MapPost("/swarmnet/v1/volumes/{name}/move", MoveAsync).Requires(Verb.Update, "volume");
        routes.MapPost("/swarmnet/v1/volumes/{name}/move/cancel", CancelMoveAsync).Requires(Verb.Update, "volume");
        routes.MapGet("/swarmnet/v1/volume-moves/{id}", InspectMoveAsync).Requires(Verb.Read, "volume");
        routes.MapGet("/swarmnet/v1/nodes/{id}/volume-moves", DrainMovesAsync).Requires(Verb.Update, "node");
    }

    private async Task MoveAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var others = http.Request.Query["with"].OfType<string>().Select(name => EngineNameOf(name, manager)).ToList();
        foreach (var name in others.Append(EngineNameOf(http, manager)))
            BackupAuthorization.Files(manager, EngineNames.DisplayName(name));
        var warnings = await MoveChecks.CheckAsync(manager, MoveIn(Start(manager.State)), http.RequestAborted);
        await WriteMoveAsync(http, manager, Start, warnings);

        ImmutableArray<Change> Start(StateSnapshot state)
        {
            var target = NodeOf(http, state)
                ?? throw ApiException.Bad("node is missing: give the name or id of the target node");
            var changes = MoveRequests.Start(
                state, EngineNameOf(http, manager), NodeOf(http, state, "from"), target, manager.Ids.Next(),
                manager.Time.GetUtcNow(), others);
            foreach (var name in MoveIn(changes).Volumes)
                BackupAuthorization.Files(manager, EngineNames.DisplayName(name));
            return changes;
        }
    }

    private Task CancelMoveAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        return WriteMoveAsync(http, manager, state => MoveRequests.Cancel(
            state, EngineNameOf(http, manager), NodeOf(http, state, "from"), manager.Time.GetUtcNow()), warnings: []);
    }

    private static async Task WriteMoveAsync(
        HttpContext http, ManagerContext manager, Func<StateSnapshot, ImmutableArray<Change>> decide,
        List<string> warnings)
    {
        ImmutableArray<Change> changes = [];
        await manager.CommitAsync(state => changes = decide(state), http.RequestAborted);
        var dto = VolumeMoveMapper.ToDto(MoveIn(changes));
        dto.Warning = Wire.OrNull(string.Join("; ", warnings));
        await Respond.JsonAsync(http, dto, VolumeJson.Wire.VolumeMoveDto);
    }

    private static VolumeMove MoveIn(ImmutableArray<Change> changes) => (VolumeMove)changes[0].Value!;

    private Task InspectMoveAsync(HttpContext http)
    {
        var state = context.RequireManager(http).State;
        var move = state.All(StoredKinds.VolumeMoves).GetValueOrDefault(http.RouteText("id"))
            ?? throw ApiException.Missing($"volume move {http.RouteText("id")} not found");
        return Respond.JsonAsync(http, VolumeMoveMapper.ToDto(move), VolumeJson.Wire.VolumeMoveDto);
    }

    /// <summary>Lists a drain's moves in all namespaces, so the route requires permission to update nodes.</summary>
    private Task DrainMovesAsync(HttpContext http)
    {
        var state = context.RequireManager(http).State.AllNamespaces;
        return Respond.JsonAsync(
            http, VolumeMoveMapper.DrainOf(state, Lookups.Node(state, http.RouteText("id"))),
            VolumeJson.Wire.NodeVolumeMovesDto);
    }

    private Task RemoveAsync(HttpContext http) => WriteAsync(http, (writes, node) => SelectsCopy(http, node)
        ? writes.Remove(node, onlyStale: true, http.Argument("copy"))
        : writes.Remove(node, http.Flag("stale"), force: http.Flag("force")));

    private Task ResetAsync(HttpContext http) => WriteAsync(http, (writes, node) =>
    {
        var copy = SelectsCopy(http, node) ? http.Argument("copy") : "";
        return node is null ? writes.Reset() : writes.ResetTo(node, copy);
    });

    private static bool SelectsCopy(HttpContext http, Node? node)
    {
        var selects = http.Request.Query.ContainsKey("copy");
        return selects && node is null ? throw ApiException.Bad("a copy (--copy) requires its node (--node)") : selects;
    }

    private Task ListAsync(HttpContext http)
    {
        var state = context.RequireManager(http).State;
        var volumes = (NodeOf(http, state) is { } node ? state.VolumesOn(node.Id) : state.Volumes.Values).Where(copy =>
            copy is not { IsActive: true, HostPath.IsWritable: false } || NestedPaths.MustMove(state, copy));
        IReadOnlyList<ClusterVolumeDto> list = [.. WithBackupStatus(state, new VolumeView(state).Describe(volumes))];
        return Respond.JsonAsync(http, list, VolumeJson.Wire.IReadOnlyListClusterVolumeDto);
    }

    private Task InspectAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var (state, name) = (manager.State, EngineNameOf(http, manager));
        var volume = new VolumeView(state).Describe(state.CopiesOf(name)).FirstOrDefault()
            ?? throw VolumeErrors.NotFound(name);
        if (new PendingReports(state, manager.Time.GetUtcNow()).UnreportedNodes is { Length: > 0 } nodes)
            volume.UnreportedNodes = [.. nodes.Select(node => node.Description.Hostname)];
        return Respond.JsonAsync(http, WithBackupStatus(state, [volume]).Single(), VolumeJson.Wire.ClusterVolumeDto);
    }

    private IEnumerable<ClusterVolumeDto> WithBackupStatus(StateSnapshot state, IEnumerable<ClusterVolumeDto> volumes)
    {
        var (backups, now) = (new BackupCatalog(state), context.Time.GetUtcNow());
        return volumes.Select(volume => backups.StatusOf(state.Scope ?? "", volume.Name, now) is { } status
            ? volume with { Backup = BackupMapper.ToDto(status) }
            : volume);
    }

    private async Task WriteAsync(HttpContext http, Func<VolumeWrites, Node?, IEnumerable<Change>> decide)
    {
        var manager = context.RequireManager(http);
        await manager.CommitAndRespondAsync(
            http, state => decide(
                new VolumeWrites(state, EngineNameOf(http, manager), manager.Ids.Next(), manager.Time.GetUtcNow()),
                NodeOf(http, state)),
            StatusCodes.Status204NoContent);
    }

    private static string EngineNameOf(HttpContext http, ManagerContext manager) =>
        EngineNameOf(http.RouteText("name"), manager);

    private static string EngineNameOf(string text, ManagerContext manager)
    {
        var name = SlotTemplates.Normalize(text);
        var problem = BackupPolicy.IsTemplate(name)
            ? VolumeErrors.TemplateProblem(manager.State, manager.Namespace, name)
            : EngineNames.ProblemOf(manager.Namespace, name);
        return problem is null ? EngineNames.Of(manager.Namespace, name) : throw ApiException.Bad(problem);
    }

    /// <summary>Rejects an empty value, which may come from an unset shell variable and would mean all nodes.</summary>
    private static Node? NodeOf(HttpContext http, StateSnapshot state, string key = "node")
    {
        if (!http.Request.Query.ContainsKey(key))
            return null;
        return http.Argument(key) is { Length: > 0 } node
            ? Lookups.Node(state, node)
            : throw ApiException.Bad($"{key} is empty: give the name or id of a node");
    }
}
