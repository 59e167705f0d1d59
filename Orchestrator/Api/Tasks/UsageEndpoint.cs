using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Api.Contracts;
using Orchestrator.Api.Http;
using Orchestrator.Model;
using Orchestrator.Security.Access;
using Orchestrator.Serialization;

namespace Orchestrator.Api.Tasks;

/// <summary>What the running tasks of the whole cluster use at this moment: their nodes are asked.</summary>
internal sealed class UsageEndpoint(ApiContext context)
{
    /// <summary>Each task is one line, whatever its log holds; an agent that does not know the question sends none.
    /// </summary>
    private static readonly LogOptions Question = new() { Use = true, Tail = 0 };

    public void Map(IEndpointRouteBuilder routes) => routes.MapGet("/swarmnet/v1/usage", AnswerAsync)
        .Requires(Verb.Read, "usage");

    private async Task AnswerAsync(HttpContext http)
    {
        var manager = context.RequireManager();
        var state = manager.Store.Current;
        ServiceTask[] running = [.. state.Tasks.Values.Where(task => task.Status.State == TaskState.Running)];
        var readings = new Dictionary<TaskId, TaskReadingDto>();
        await foreach (var line in manager.Logs.ReadAsync(running, Question, http.RequestAborted))
            if (line.Stream != LogStream.System)
                readings[line.TaskId] = UsageMapper.Reading(
                    line.Timestamp, RecordSerializer.Deserialize<ContainerStats>(line.Text));
        await Respond.JsonAsync(http, UsageMapper.Write(state, running, readings), WireJson.Default.UsageDto);
    }
}
