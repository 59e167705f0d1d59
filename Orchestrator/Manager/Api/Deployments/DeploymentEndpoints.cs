using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Deployments;

internal sealed class DeploymentEndpoints(ApiContext context)
{
    private const int MaxRequests = 50_000;

    private static readonly TimeSpan MaxDuration = TimeSpan.FromMinutes(5);

    public void Map(IEndpointRouteBuilder routes)
    {
        // Each request of a batch is authorized separately, so a role that may send one may also send it in a batch.
        var anyRequest = DeploymentRoutes.Actions.Values.Select(route => route.Permission).Distinct().ToList();
        routes.MapPost("/swarmnet/v1/deployments/plan", http => HandleAsync(http, isSubmission: false))
            .OnlyReads().Requires(Verb.Plan, "service").OrAnyOf(anyRequest);
        routes.MapPost("/swarmnet/v1/deployments", http => HandleAsync(http, isSubmission: true))
            .Requires(Verb.Update, "service").OrAnyOf(anyRequest);
    }

    private async Task HandleAsync(HttpContext http, bool isSubmission)
    {
        var manager = context.RequireManager(http);
        var deployment = await RequestBody.ReadAsync(http, DeploymentJson.Wire.DeploymentDto, DeploymentDto.MaxBytes);
        Validate(deployment.Requests ?? []);
        using var deadline = new Deadline(MaxDuration, manager.Time, http.RequestAborted);
        try
        {
            var plan = await new DeploymentWriter(context, manager, deployment).RunAsync(isSubmission, deadline.Token);
            await Respond.JsonAsync(http, plan, DeploymentJson.Wire.DeploymentPlanDto);
        }
        catch (OperationCanceledException) when (deadline.HasExpired)
        {
            throw ApiException.Unavailable($"the deployment was not validated within {MaxDuration.TotalMinutes:0} "
                + "minutes: split it, or check the admission plugins with swarmnet plugin ls");
        }
    }

    private static void Validate(IReadOnlyList<DeploymentRequestDto> requests)
    {
        if (requests.Count > MaxRequests)
            throw ApiException.Bad($"a deployment is limited to {MaxRequests} requests: split it");
        foreach (var (index, request) in requests.Index())
        {
            if (request is not
                { Phase: null or DeploymentPhases.Change or DeploymentPhases.Prune or DeploymentPhases.Finish })
                throw ApiException.Bad($"Requests[{index}].Phase must be change, prune or finish");
            if (request.Namespace is { } name && !Namespaces.IsValid(name))
                throw ApiException.Bad($"Requests[{index}].Namespace: a namespace's name has {Namespaces.Rule}");
            if (request.After?.Any(other => other < 0 || other >= index) == true)
                throw ApiException.Bad($"Requests[{index}].After must list the indexes of earlier requests");
        }
    }
}
