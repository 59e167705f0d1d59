using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Control.Nodes;
using Orchestrator.Core.Access;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Access;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Tasks;

internal sealed class TaskEndpoints(ApiContext context)
{
    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet("/tasks", ListAsync).Requires(Verb.Read, "task");
        routes.MapGet("/tasks/{id}", InspectAsync).Requires(Verb.Read, "task");
        routes.MapPost("/swarmnet/v1/tasks/{id}/replace", ReplaceAsync).Requires(Verb.Update, "service");
    }

    private Task ListAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var state = ListsAllNamespaces(http, manager.Caller) ? manager.State.AllNamespaces : manager.State;
        if (state.Scope is null)
            ErrorOutputFilter.RequireAllNamespaces(http);
        var mapper = new TaskMapper(state) { Caller = manager.Caller };
        var drains = ListFilters.Unchecked(http)["node"].Count == 0
            ? null
            : new DrainProgress(new(state.AllNamespaces, manager.Time.GetUtcNow(), manager.Ids), mapper.Problem);
        IReadOnlyList<TaskDto> list = [.. TaskList.Find(state, http).Select(task =>
        {
            var (dto, spec) = (mapper.ToDto(task), state.SpecOf(task));
            if (spec.Namespace != manager.Namespace)
                dto.Labels = StringMap.Empty.AddRange(dto.Labels ?? StringMap.Empty)
                    .Add(LabelNames.Service, Namespaces.Qualify(spec.Namespace, spec.Name));
            if (drains is not null && state.Node(task.NodeId) is { Spec.Availability: Availability.Drain } node)
                dto.Status.Drain = TaskMapper.ToDto(drains.WaitFor(task, node));
            return dto;
        })];
        return Respond.JsonAsync(http, list, ListJson.Tasks);
    }

    /// <summary>Before draining a node, a cluster-wide caller must see its tasks in all namespaces.</summary>
    private static bool ListsAllNamespaces(HttpContext http, Caller caller)
    {
        var isClusterWide = caller.Namespace == Namespaces.Default && NamespacePrefix.Selected(http) is null
            && caller.Has(new Permission(Verb.Read, "task"), Namespaces.All);
        if (!isClusterWide)
            return false;
        var filters = ListFilters.Unchecked(http);
        return filters["node"].Count > 0 && filters["service"].Count == 0;
    }

    private Task InspectAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var (state, id) = (manager.State, http.RouteText("id"));
        if (UserAgents.IsDocker(manager.UserAgent)
            && manager.RecalledTasks.Find(manager.Namespace, id, manager.Time.GetUtcNow()) is { } recalled)
            return Respond.JsonAsync(http, recalled, WireJson.Default.TaskDto);
        var task = Lookups.Task(state, id);
        var mapper = new TaskMapper(state) { Caller = Caller.Of(http) };
        return Respond.JsonAsync(http, mapper.ToDto(task), WireJson.Default.TaskDto);
    }

    private Task ReplaceAsync(HttpContext http) => TaskWrites.ReplaceAsync(
        context.RequireManager(http), http.RouteText("id"), http.RequestAborted).ThenEmptyAsync(http);
}
