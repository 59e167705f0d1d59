using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Usage;

/// <summary>Queries the nodes for the current resource usage of all running tasks.</summary>
internal sealed class UsageEndpoint(ApiContext context)
{
    public void Map(IEndpointRouteBuilder routes) => routes.MapGet("/swarmnet/v1/usage", RespondAsync)
        .Requires(Verb.Read, "usage");

    private async Task RespondAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var state = manager.State;
        ServiceTask[] running = [.. state.Tasks.Values.Where(task => task.Status.State == TaskState.Running)];
        var readings = await manager.Stats.ReadAsync(running, http.RequestAborted);
        await Respond.JsonAsync(http, UsageMapper.ToDto(state, running, readings), WireJson.Default.UsageDto);
    }
}
