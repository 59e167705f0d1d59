using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Control.Backups;
using Orchestrator.Control.Nodes;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Backups;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Sessions.Networks;

namespace Orchestrator.Manager.Api.Nodes;

/// <summary>The steps of <c>node replace</c>. Each can be retried: the volume records track the progress.</summary>
internal sealed class ReplacementEndpoints(ApiContext context)
{
    private const string Path = "/swarmnet/v1/nodes/{id}/replacement";

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet(Path, PlanAsync).Requires(Verb.Read, "volume-backup");
        routes.MapPost($"{Path}/remove", RemoveAsync).Requires(Verb.Delete, "node");
        routes.MapPost($"{Path}/restore", RestoreAsync).Requires(Verb.Update, "volume-backup");
    }

    private async Task PlanAsync(HttpContext http)
    {
        var (manager, ct) = (context.RequireManager(http), http.RequestAborted);
        manager.Require(new(Verb.Delete, "node"), "a replacement removes the node");
        var dead = DeadNode.Find(manager.Store.Current, http.RouteText("id"), Lookups.Node);
        await RequireDeadAsync(manager, dead, ct);
        var plan = await new ReplacementPlan(manager, manager.State, dead).CreateAsync(ct);
        await Respond.JsonAsync(http, plan, NodeReplacementJson.Wire.NodeReplacementDto);
    }

    private async Task RemoveAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var dead = DeadNode.Find(manager.Store.Current, http.RouteText("id"), Lookups.Node);
        await RequireDeadAsync(manager, dead, http.RequestAborted);
        await NodeWrites.RemoveDeadAsync(manager, dead.Id, http.RequestAborted);
        await Respond.EmptyAsync(http, StatusCodes.Status204NoContent);
    }

    private async Task RestoreAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var volume = await RequestBody.ReadAsync(http, NodeReplacementJson.Wire.LostVolumeDto);
        var dead = DeadNode.Find(manager.Store.Current, http.RouteText("id"), Lookups.Node);
        var request = new VolumeRestoreDto { Snapshot = volume.Snapshot, Node = volume.TargetId };
        BackupRun? run = null;
        await manager.CommitAsync(state =>
        {
            var decision = new LostVolumes(state, manager.Namespace, dead.Id).Restore(
                volume.Name, dead.Hostname, () => new RestoreRequest(manager, state, volume.Name, request).ToRun());
            run = decision.Run;
            return decision.Changes;
        }, http.RequestAborted);
        manager.Audit?.Name = volume.Name;
        var response = new BackupResponseDto { Runs = run is null ? [] : [BackupMapper.ToDto(run, manager.State)] };
        await Respond.JsonAsync(http, response, VolumeBackupJson.Wire.BackupResponseDto);
    }

    /// <summary>Also pings the host, unless an earlier ping has already shown that it does not respond.</summary>
    private static async Task RequireDeadAsync(ManagerContext manager, DeadNode dead, CancellationToken ct)
    {
        if (manager.Store.Current.Node(dead.Id) is not { } node)
            return;
        DeadNode.RequireDown(node);
        if (RouteChanges.MayCarryTraffic(node) && await manager.ProbeDataPaths([node.Number], ct) is { Count: > 0 })
            throw ApiException.Conflict($"only the daemon of node {dead.Hostname} is down: the host responds, and its "
                + "tasks may still be writing. Start the daemon, or power off the host");
    }
}
