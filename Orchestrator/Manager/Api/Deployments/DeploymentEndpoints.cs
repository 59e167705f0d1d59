using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Contracts;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Deployments;

/// <summary>Validates all requests of a deployment against one snapshot. Nothing is stored.</summary>
internal sealed class DeploymentEndpoints(ApiContext context)
{
    private const int MaxRequests = 50_000;

    private static readonly TimeSpan TimeLimit = TimeSpan.FromMinutes(5);

    public void Map(IEndpointRouteBuilder routes)
    {
        var handlers = new Lazy<DeploymentRoutes>(() => new(routes, context));
        routes.MapPost("/swarmnet/v1/deployments/plan", http => PlanAsync(http, handlers.Value))
            .OnlyReads().Requires(Verb.Plan, "service");
    }

    private async Task PlanAsync(HttpContext http, DeploymentRoutes routes)
    {
        var manager = context.RequireManager(http);
        var deployment = await RequestBody.ReadAsync(http, DeploymentJson.Wire.DeploymentDto, DeploymentDto.MaxBytes);
        Validate(deployment.Requests ?? []);
        using var timeout = new CancellationTokenSource(TimeLimit, manager.Time);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, http.RequestAborted);
        try
        {
            var plan = await RunAsync(http, routes, manager, deployment, limit.Token);
            await Respond.JsonAsync(http, plan, DeploymentJson.Wire.DeploymentPlanDto);
        }
        catch (OperationCanceledException) when (timeout.IsCancellationRequested)
        {
            throw ApiException.Unavailable($"the deployment was not validated within {TimeLimit.TotalMinutes:0} "
                + "minutes: split it, or check the admission plugins with swarmnet plugin ls");
        }
    }

    private static async Task<DeploymentPlanDto> RunAsync(
        HttpContext http, DeploymentRoutes routes, ManagerContext manager, DeploymentDto deployment,
        CancellationToken ct)
    {
        var requests = deployment.Requests ?? [];
        var calls = requests.Select(one => new DryRunRequest(http, routes, one, deployment.Placement)).ToList();
        var writes = requests.Zip(calls, (request, call) => new DeploymentWrite(call.Name, on => call.RunAsync(on, ct))
        {
            Phase = request.Phase ?? DeploymentPhases.Change, After = request.After ?? [],
            IsOptional = request.Optional,
        });
        var scratch = new ScratchCluster(manager);
        var before = scratch.State;
        var search = new WriteOrder(scratch, [.. writes]);
        var order = await search.FindAsync(ct);
        var denied = search.Refusals.Where(pair => pair.Value.Status == StatusCodes.Status403Forbidden).ToList();
        if (order is null && denied.Count > 0)
            manager.Audit?.Deny(string.Join(", ", denied.Select(pair => calls[pair.Key].Name)));
        return new DeploymentPlanDto { Order = order ?? [], Results = [.. calls.Select(ResultOf)] };

        DeploymentResultDto ResultOf(DryRunRequest call, int index)
        {
            if (search.Refusals.TryGetValue(index, out var refusal))
                return new() { Status = refusal.Status, Error = refusal.ToDto() };
            return order is null ? new() : call.ResultBetween(before, scratch.State);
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
