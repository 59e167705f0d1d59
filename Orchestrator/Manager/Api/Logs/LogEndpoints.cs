using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Control.Stacks;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Api.Tasks;

namespace Orchestrator.Manager.Api.Logs;

internal sealed class LogEndpoints(ApiContext context)
{
    public void Map(IEndpointRouteBuilder routes)
    {
        MapLogs("/services/{id}/logs", ServiceAsync);
        MapLogs("/tasks/{id}/logs", TaskAsync);
        MapLogs("/swarmnet/v1/stacks/{id}/logs", StackAsync);

        void MapLogs(string path, Func<HttpContext, ManagerContext, CancellationToken, Task> handler) => routes.MapGet(
            path, http => context.WhileManagerAsync(http, (manager, ct) => handler(http, manager, ct)))
            .Requires(Verb.Read, "log");
    }

    private static Task ServiceAsync(HttpContext http, ManagerContext manager, CancellationToken ct)
    {
        var service = Lookups.Service(manager.State, http.RouteText("id"));
        return ServicesAsync(http, manager, [service.Id], service.Spec.Template.Container.Tty, ct);
    }

    /// <summary>Merges the logs of the stack's current services by time.</summary>
    private static Task StackAsync(HttpContext http, ManagerContext manager, CancellationToken ct)
    {
        var stack = http.RouteText("id");
        var services = new StackObjects(manager.State, stack).Services.Select(item => item.Id).ToImmutableArray();
        return services.IsEmpty
            ? throw ApiException.Missing($"nothing found in stack: {stack}")
            : ServicesAsync(http, manager, services, tty: false, ct);
    }

    private static Task ServicesAsync(
        HttpContext http, ManagerContext manager, ImmutableArray<ServiceId> services, bool tty, CancellationToken ct)
    {
        var options = LogRequestReader.Options(http);
        var state = manager.State;
        ContainerChoice.Require(
            state, services.SelectMany(service => state.TasksOf(service).Values),
            services.Select(state.Service).OfType<Service>(), options.Container);
        var log = new ServiceLog(manager, services, options) { Filter = http.Argument("task") };
        if (!options.Follow && !log.HasTasks)
            throw ApiException.Missing($"no task matches this slot, node or ID prefix: {log.Filter}");
        return Response(http, manager, tty, options).SendAsync(log.ReadAsync(ct), ct);
    }

    private static Task TaskAsync(HttpContext http, ManagerContext manager, CancellationToken ct)
    {
        var state = manager.State;
        var task = Lookups.Task(state, http.RouteText("id"));
        var options = LogRequestReader.Options(http);
        ContainerChoice.Require(state, [task], [], options.Container);
        return Response(http, manager, state.SpecOf(task).Template.Container.Tty, options)
            .SendAsync(manager.Logs.ReadAsync([task], options, ct), ct);
    }

    private static LogResponse Response(HttpContext http, ManagerContext manager, bool tty, LogOptions options)
    {
        tty &= !options.SelectsContainers; // the containers' TTY settings may differ, so their lines are always framed
        var format = new LogFrameFormat(!tty, http.Flag("timestamps"), http.Flag("details"), options.SelectsContainers);
        var search = LogSearch.Of(http);
        return tty && search is not null
            ? throw ApiException.Bad("cannot search this log: terminal output (--tty) is not split into lines")
            : new LogResponse(http, manager.Store, format, search, options.Follow);
    }
}
