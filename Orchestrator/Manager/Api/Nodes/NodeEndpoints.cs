using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.DryRuns;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Nodes;

internal sealed class NodeEndpoints(ApiContext context)
{
    private readonly NodeListCache _all = new();

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet("/nodes", ListAsync).Requires(Verb.Read, "node");
        routes.MapGet("/nodes/{id}", InspectAsync).Requires(Verb.Read, "node");
        routes.MapPost("/nodes/{id}/update", UpdateAsync).Requires(Verb.Update, "node").AllowsDryRun();
        routes.MapDelete("/nodes/{id}", RemoveAsync).Requires(Verb.Delete, "node").AllowsDryRun();
        routes.MapGet("/swarmnet/v1/nodes/{id}/removal", CheckRemovalAsync).Requires(Verb.Delete, "node");
        routes.MapPost("/swarmnet/v1/transfer-leadership", TransferLeadershipAsync).Requires(Verb.Update, "node-role");
        new ReplacementEndpoints(context).Map(routes);
    }

    private Task ListAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var state = manager.State;
        if (http.Argument("filters").Length == 0)
            return Respond.BytesAsync(http, StatusCodes.Status200OK,
                _all.Get(state, context.TlsInfo.Write(state.Cluster), manager.Group.Status));
        IReadOnlyList<NodeDto> list = [.. Filter(state, http).Select(Mapper(manager, state).ToDto)];
        return Respond.JsonAsync(http, list, WireJson.Default.IReadOnlyListNodeDto);
    }

    private static IEnumerable<Node> Filter(StateSnapshot state, HttpContext http)
    {
        var filters = ListFilters.Of(http, "id", "name", "label", "node.label", "role", "membership");
        return state.Nodes.Values.Where(node =>
            filters.AnyPrefix("id", node.Id.Value)
            && filters.AnyPrefix("name", node.Description.Hostname)
            && filters.Labels("label", node.Description.EngineLabels)
            && filters.Labels("node.label", node.Spec.Labels)
            && filters.Any("role", role => ApiEnums.Role(role) == node.Spec.Role)
            && filters.Any("membership", IsAccepted));
    }

    /// <summary>A node record exists only after the node was accepted.</summary>
    private static bool IsAccepted(string membership) => membership switch
    {
        "accepted" => true,
        "pending" => false,
        _ => throw ApiException.Bad($"Invalid filter 'membership={membership}'"),
    };

    private Task InspectAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var state = manager.State;
        var node = Lookups.Node(state, http.RouteText("id"));
        return Respond.JsonAsync(http, Mapper(manager, state).ToDto(node), WireJson.Default.NodeDto);
    }

    private async Task UpdateAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var target = new NodeVersion(http.RouteText("id"), http.ObjectVersion("node"));
        var spec = NodeMapper.FromDto(await RequestBody.ReadAsync(http, WireJson.Default.NodeSpecDto));
        if (spec.Role == NodeRole.Worker && !http.Flag("force")
            && Lookups.Node(manager.State, target.Name) is { Spec.Role: NodeRole.Manager } demoted)
            await ArchiveHandover.WaitAsync(
                manager, demoted, isSelf: demoted.Id == context.Node.Status.NodeId, http.RequestAborted);
        var before = manager.State;
        await NodeWrites.UpdateAsync(manager, target, spec, http.Flag("force"), http.RequestAborted);
        var id = Lookups.Node(before, target.Name).Id;
        var running = before.TasksOn(id).Values
            .Where(task => task is { Desired: <= TaskState.Complete, Status.State: TaskState.Running });
        var after = manager.State;
        var jobs = after.Node(id) is { } node ? DrainDiagnosis.WarningsFor(after, node) : [];
        await Respond.WarningsAsync(http, [.. StrandedTasks.WarningsFor(after, running), .. jobs]);
    }

    private async Task RemoveAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var data = CheckRemoval(manager, http);
        await NodeWrites.RemoveAsync(manager, http.RouteText("id"), http.Flag("force"), http.RequestAborted);
        Respond.Warn(http, data.VolumeWarnings.Concat(data.PathWarnings));
        await Respond.EmptyAsync(http);
    }

    private async Task TransferLeadershipAsync(HttpContext http)
    {
        if (await context.RequireManager(http).Group.TransferLeadershipAsync(http.RequestAborted) is { } problem)
            throw ApiException.Conflict($"cannot transfer the leadership: {problem}");
    }

    private Task CheckRemovalAsync(HttpContext http) => Respond.JsonAsync(
        http, CheckRemoval(context.RequireManager(http), http), NodeReplacementJson.Wire.NodeRemovalDto);

    private static NodeRemovalDto CheckRemoval(ManagerContext manager, HttpContext http)
    {
        var state = manager.Store.Current;
        return NodeRemoval.Check(state, Lookups.Node(state, http.RouteText("id")), manager.Caller);
    }

    private NodeMapper Mapper(ManagerContext manager, StateSnapshot state) =>
        new(context.TlsInfo.Write(state.Cluster), manager.Group.Status);
}
