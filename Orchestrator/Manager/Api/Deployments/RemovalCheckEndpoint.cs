using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Deployments;

/// <summary>Tries the removal of services on a private copy of the state, so that <c>stack rm</c> can fail before it
/// removes any of them.</summary>
internal sealed class RemovalCheckEndpoint(ApiContext context)
{
    private const int MaxRequests = 50_000;
    private const int MaxBytes = 24 * 1024 * 1024;

    public void Map(IEndpointRouteBuilder routes) => routes.MapPost("/swarmnet/v1/deployments/plan", CheckAsync)
        .OnlyReads().Requires(Verb.Plan, "service").OrAnyOf(ObjectWrite.Permissions);

    private async Task CheckAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var requests = (await RequestBody.ReadAsync(http, DeploymentJson.Wire.DeploymentDto, MaxBytes)).Requests ?? [];
        if (requests.Count > MaxRequests)
            throw ApiException.Bad($"Requests: expected at most {MaxRequests}");
        var writes = requests.Select(WriteOf).ToList();
        var search = new WriteOrder(new(manager), writes);
        var order = await DeploymentRun.WithDeadlineAsync(http, manager, search.FindAsync);
        var results = writes.Select((_, index) => search.Rejections.TryGetValue(index, out var error)
            ? new DeploymentResultDto { Status = error.Status, Error = error.ToDto() }
            : new());
        await Respond.JsonAsync(
            http, new() { Order = order ?? [], Results = [.. results] }, DeploymentJson.Wire.DeploymentPlanDto);

        DeploymentWrite WriteOf(DeploymentRequestDto? request, int index)
        {
            if (request?.Action != DeploymentRequestDto.RemoveService)
                throw ApiException.Bad($"Requests[{index}].Action must be {DeploymentRequestDto.RemoveService}: to "
                    + "preview other changes, use POST /swarmnet/v1/stacks/STACK/plan");
            if (request.Namespace is { } name && !Namespaces.IsValid(name))
                throw ApiException.Bad($"Requests[{index}].Namespace: a namespace's name has {Namespaces.Rule}");
            return new(new ObjectWrite.RemoveService(request.Name ?? ""), manager.Caller.In(request.Namespace))
            {
                Tolerates = request.Optional ? _ => true : null,
            };
        }
    }
}
