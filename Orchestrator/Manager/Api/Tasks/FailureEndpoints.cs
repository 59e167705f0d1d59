using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Control.Scheduling.Explaining;
using Orchestrator.Control.Services;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Api.Logs;

namespace Orchestrator.Manager.Api.Tasks;

/// <summary>Reports task failures. The output has its own route: it needs another permission and the node.</summary>
internal sealed class FailureEndpoints(ApiContext context)
{
    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet("/swarmnet/v1/failures", ListAsync).Requires(Verb.Read, "task");
        routes.MapGet("/swarmnet/v1/tasks/{id}/last-output", LastOutputAsync).Requires(Verb.Read, "log");
    }

    private Task ListAsync(HttpContext http)
    {
        var state = context.RequireManager(http).State;
        var services = http.Argument("services").Split(',').Select(state.ResolveService).OfType<Service>();
        var tasks = FailureCauses.Of(state, services, context.Time.GetUtcNow()).Select(task => ToDto(state, task));
        return Respond.JsonAsync(http, new FailuresDto { Tasks = [.. tasks] }, FailureJson.Wire.FailuresDto);
    }

    private async Task LastOutputAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var state = manager.State;
        var task = Lookups.Task(state, http.RouteText("id"));
        CommandOutput.Require(manager, task.ServiceId, state.SpecOf(task));
        var output = await LastOutput.ReadAsync(manager, task, http.RequestAborted);
        await Respond.JsonAsync(http, output, FailureJson.Wire.LastOutputDto);
    }

    private static TaskFailureDto ToDto(StateSnapshot state, ServiceTask task) => new()
    {
        TaskId = task.Id.Value,
        Service = state.SpecOf(task).Name,
        Name = state.NameOf(task),
        Node = state.Node(task.NodeId) is { } node ? RejectionDetails.NameOf(node) : null,
        Err = task.Status.State == TaskState.Complete
            ? "exited with code 0, but the restart policy expects it to keep running: keep the program in the "
                + "foreground, or run it once with \"restart: on-failure\" in Compose or --restart-condition on-failure"
            : Wire.OrNull(task.Status.Error) ?? task.Status.State.Name(),
    };
}
