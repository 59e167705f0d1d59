using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Control.Queues;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Queues;

/// <summary>The queues (cluster shares and waiting tasks) of the namespaces in which the caller has a role.</summary>
internal sealed class QueueEndpoints(ApiContext context)
{
    private const string Path = "/swarmnet/v1/queues";

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet(Path, ListAsync).Requires(Verb.Read, "namespace");
        routes.MapGet($"{Path}/{{name}}", InspectAsync).Requires(Verb.Read, "namespace");
    }

    private Task ListAsync(HttpContext http) =>
        Respond.JsonAsync(http, VisibleTo(http), QueueJson.Wire.IReadOnlyListQueueDto);

    private Task InspectAsync(HttpContext http)
    {
        var name = http.RouteText("name");
        var queue = VisibleTo(http).FirstOrDefault(found => found.Name == name)
            ?? throw ApiException.Missing($"queue {name} not found");
        return Respond.JsonAsync(http, queue, QueueJson.Wire.QueueDto);
    }

    private IReadOnlyList<QueueDto> VisibleTo(HttpContext http)
    {
        var state = (context.Manager ?? throw NodeRoleErrors.NotManager(context.Node.Status)).Store.Current;
        var (caller, isEnabled) = (Caller.Of(http), QueueShares.AreEnabled(state));
        return
        [
            .. QueueReport.Of(state).Where(queue => caller.HasRoleIn(queue.Name))
                .Select(queue => QueueMapper.ToDto(queue, isEnabled)),
        ];
    }
}
