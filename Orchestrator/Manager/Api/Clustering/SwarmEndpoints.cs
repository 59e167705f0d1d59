using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Control.Jobs;
using Orchestrator.Core.Access;
using Orchestrator.Core.Security;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Clustering;

internal sealed class SwarmEndpoints(ApiContext context)
{
    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet("/swarm", InspectAsync).Requires(Verb.Read, "join-token");
        routes.MapPost("/swarm/update", UpdateAsync).Requires(Verb.Update, "cluster");
        routes.MapGet("/swarm/unlockkey", UnlockKeyAsync).Requires(Verb.Read, "encryption-key");
        // These operations affect only this host, so they work without a quorum.
        routes.MapPost("/swarm/init", InitAsync).SkipsReadBarrier().Requires(Verb.Create, "cluster");
        routes.MapPost("/swarm/join", JoinAsync).SkipsReadBarrier().Requires(Verb.Create, "membership");
        routes.MapPost("/swarm/leave", LeaveAsync).SkipsReadBarrier().Requires(Verb.Delete, "membership");
        routes.MapPost("/swarm/unlock", UnlockAsync).SkipsReadBarrier().Requires(Verb.Update, "encryption-key");
    }

    private Task InspectAsync(HttpContext http)
    {
        var state = context.RequireManager(http).Store.Current;
        var cluster = state.Cluster ?? throw ApiException.Unavailable("the cluster is not set up yet");
        var dto = ClusterMapper.ToDto(cluster, context.TlsInfo.Write(cluster), withTokens: true);
        dto.RootRotationPendingNodes = Wire.OrNull(CaWrites.PendingNodes(state));
        dto.SchedulesHeld = ScheduleHold.IsActive(state) ? true : null;
        return Respond.JsonAsync(http, dto, WireJson.Default.SwarmDto);
    }

    private async Task InitAsync(HttpContext http)
    {
        var request = await RequestBody.ReadAsync(http, WireJson.Default.SwarmInitDto);
        if (request.ForceNewCluster)
            NodeRoleErrors.RequireManager(context.Node.Status);
        else
            NodeRoleErrors.RequireNotMember(context.Node.Status);
        var command = SwarmRequests.FromDto(request);
        var id = await context.Node.InitAsync(command, http.RequestAborted);
        if (command is { ForceNewCluster: true, Spec.AutoLock: true })
        {
            await ClusterWrites.EnableAutolockAsync(context.RequireManager(http), http.RequestAborted);
            await context.Node.ApplyUnlockKeyAsync(http.RequestAborted);
        }
        await Respond.JsonAsync(http, id, WireJson.Default.String);
    }

    private async Task JoinAsync(HttpContext http)
    {
        var request = await RequestBody.ReadAsync(http, WireJson.Default.SwarmJoinDto);
        if (context.Node.Status is not { Role: LocalNodeRole.Worker, IsDisconnected: true })
            NodeRoleErrors.RequireNotMember(context.Node.Status);
        await context.Node.JoinAsync(SwarmRequests.FromDto(request), http.RequestAborted);
        await Respond.EmptyAsync(http);
    }

    private async Task LeaveAsync(HttpContext http)
    {
        var force = http.Flag("force");
        NodeRoleErrors.RequireCanLeave(context.Node.Status, context.Manager?.Group.Status, force);
        await context.Node.LeaveAsync(force, http.RequestAborted);
        await Respond.EmptyAsync(http);
    }

    private async Task UpdateAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var version = http.ObjectVersion("swarm");
        var spec = await RequestBody.ReadAsync(http, WireJson.Default.SwarmSpecDto);
        var rotation = new TokenRotation(
            http.Flag("rotateWorkerToken"), http.Flag("rotateManagerToken"), http.Flag("rotateManagerUnlockKey"));
        var resumesSchedules = http.Flag("resumeSchedules");
        if (await ClusterWrites.UpdateAsync(manager, version, spec, rotation, resumesSchedules, http.RequestAborted))
            await context.Node.ApplyUnlockKeyAsync(http.RequestAborted);
        await Respond.EmptyAsync(http);
    }

    private Task UnlockKeyAsync(HttpContext http)
    {
        var dto = new UnlockKeyDto { UnlockKey = context.RequireManager(http).State.Cluster?.UnlockKey ?? "" };
        return Respond.JsonAsync(http, dto, WireJson.Default.UnlockKeyDto);
    }

    private async Task UnlockAsync(HttpContext http)
    {
        var request = await RequestBody.ReadAsync(http, WireJson.Default.UnlockKeyDto);
        if (context.Node.Status.Role == LocalNodeRole.Inactive)
            throw ApiException.Unavailable("This node is not part of a swarm");
        if (!context.Node.Status.IsLocked)
            throw ApiException.Conflict("swarm is not locked");
        var key = UnlockKeys.Parse(request.UnlockKey?.Trim() ?? "") ?? throw ApiException.Bad("invalid key string");
        await context.Node.UnlockAsync(key, http.RequestAborted);
        await Respond.EmptyAsync(http);
    }
}
