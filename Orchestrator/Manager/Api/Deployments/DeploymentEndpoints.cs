using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Api.Stacks;

namespace Orchestrator.Manager.Api.Deployments;

/// <summary>Serves a batch of API requests, for clients that compare a stack with the cluster themselves.</summary>
internal sealed class DeploymentEndpoints(ApiContext context)
{
    private const int MaxRequests = 50_000;

    private static readonly TimeSpan MaxDuration = TimeSpan.FromMinutes(5);

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapPost("/swarmnet/v1/deployments/plan", http => HandleAsync(http, isSubmission: false))
            .OnlyReads().Requires(Verb.Plan, "service").OrAnyOf(DeploymentRoutes.Permissions);
        routes.MapPost("/swarmnet/v1/deployments", http => HandleAsync(http, isSubmission: true))
            .Requires(Verb.Update, "service").OrAnyOf(DeploymentRoutes.Permissions);
    }

    public static async Task<T> WithDeadlineAsync<T>(
        HttpContext http, ManagerContext manager, Func<CancellationToken, Task<T>> run)
    {
        using var deadline = new Deadline(MaxDuration, manager.Time, http.RequestAborted);
        try
        {
            return await run(deadline.Token);
        }
        catch (OperationCanceledException) when (deadline.HasExpired)
        {
            throw ApiException.Unavailable($"the deployment was not validated within {MaxDuration.TotalMinutes:0} "
                + "minutes: split it, or check the admission plugins with swarmnet plugin ls");
        }
    }

    private async Task HandleAsync(HttpContext http, bool isSubmission)
    {
        var manager = context.RequireManager(http);
        var deployment = await RequestBody.ReadAsync(http, DeploymentJson.Wire.DeploymentDto, DeploymentDto.MaxBytes);
        Validate(deployment.Requests ?? []);
        var plan = await WithDeadlineAsync(http, manager, ct => RunAsync(manager, deployment, isSubmission, ct));
        await Respond.JsonAsync(http, plan, DeploymentJson.Wire.DeploymentPlanDto);
    }

    private async Task<DeploymentPlanDto> RunAsync(
        ManagerContext manager, DeploymentDto deployment, bool isSubmission, CancellationToken ct)
    {
        var stack = deployment.Stack ?? "";
        if (isSubmission && stack.Length == 0)
            throw ApiException.Bad("Stack: the name of the stack is required");
        if (isSubmission)
            manager.Audit?.Name = $"{stack} (stack)";
        var batch = new RequestBatch(context, manager, deployment, ct);
        var run = new DeploymentRun(manager, stack, isSubmission)
        {
            Tags = new(context.Registries, manager.Time), Files = OneShotMapper.FromDto(deployment.ProjectFiles),
        };
        var (_, outcome) = await run.RunAsync(
            batch.StackNamespaces, dryRun => Task.FromResult(batch.RequireUpToDate(dryRun.Start)), ct);
        if (outcome.Order is null && isSubmission)
            manager.Audit?.Fail();
        if (outcome.Order is null)
            batch.AuditDenials(outcome);
        await batch.CompleteAsync(outcome);
        return new()
        {
            Order = outcome.Order ?? [],
            Results = batch.ResultsOf(outcome),
            Revisions = outcome.Commit?.Revisions.ToDictionary(ns => Namespaces.FromStored(ns.Key), ns => ns.Value),
            Warnings = outcome.Commit?.Warnings.Values.SelectMany(list => list).ToList(),
            OneShots = OneShotMapper.ToDtos(outcome.OneShots),
        };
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
