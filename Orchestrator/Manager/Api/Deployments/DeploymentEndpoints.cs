using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Contracts;
using Orchestrator.Control.Stacks;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Deployments;

/// <summary>
/// Plans or submits a stack deployment. Its API requests (calls) are dry-run on a scratch copy of the state, to find an
/// order in which all are accepted. A submission then stores them in one transaction, and starts over on a conflict.
/// </summary>
internal sealed class DeploymentEndpoints(ApiContext context)
{
    private const int MaxRequests = 50_000;

    private static readonly TimeSpan MaxDuration = TimeSpan.FromMinutes(5);

    private delegate Task<DeploymentPlanDto> Handler(
        ManagerContext manager, DeploymentDto deployment, Func<List<DryRunRequest>> createCalls, CancellationToken ct);

    public void Map(IEndpointRouteBuilder routes)
    {
        var handlers = new Lazy<DeploymentRoutes>(() => new(routes, context));
        routes.MapPost("/swarmnet/v1/deployments/plan", http => HandleAsync(http, handlers.Value, PlanAsync))
            .OnlyReads().Requires(Verb.Plan, "service");
        routes.MapPost("/swarmnet/v1/deployments", http => HandleAsync(http, handlers.Value, SubmitAsync))
            .Requires(Verb.Update, "service");
    }

    private async Task HandleAsync(HttpContext http, DeploymentRoutes routes, Handler handler)
    {
        var manager = context.RequireManager(http);
        var deployment = await RequestBody.ReadAsync(http, DeploymentJson.Wire.DeploymentDto, DeploymentDto.MaxBytes);
        var requests = deployment.Requests ?? [];
        Validate(requests);
        using var timeout = new CancellationTokenSource(MaxDuration, manager.Time);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, http.RequestAborted);
        try
        {
            var plan = await handler(
                manager, deployment,
                () => [.. requests.Select(item => new DryRunRequest(http, routes, item, deployment.Placement))],
                limit.Token);
            await Respond.JsonAsync(http, plan, DeploymentJson.Wire.DeploymentPlanDto);
        }
        catch (OperationCanceledException) when (timeout.IsCancellationRequested)
        {
            throw ApiException.Unavailable($"the deployment was not validated within {MaxDuration.TotalMinutes:0} "
                + "minutes: split it, or check the admission plugins with swarmnet plugin ls");
        }
    }

    private static async Task<DeploymentPlanDto> PlanAsync(
        ManagerContext manager, DeploymentDto deployment, Func<List<DryRunRequest>> createCalls, CancellationToken ct)
    {
        var (calls, dryRun) = (createCalls(), new DryRunCluster(manager));
        RequireUpToDate(deployment, calls, dryRun);
        var search = new WriteOrder(dryRun, [.. calls.Select(call => call.ToWrite(ct))]);
        return PlanOf(manager, calls, dryRun, search, await search.FindAsync(ct));
    }

    private static async Task<DeploymentPlanDto> SubmitAsync(
        ManagerContext manager, DeploymentDto deployment, Func<List<DryRunRequest>> createCalls, CancellationToken ct)
    {
        if (deployment.Stack is not { Length: > 0 } stack)
            throw ApiException.Bad("Stack: the name of the stack is required");
        manager.Audit?.Name = $"{stack} (stack)";
        var revision = new StackRevision { Stack = stack, BuiltImages = [.. deployment.BuiltImages ?? []] };
        for (var attempt = 0; attempt < Proposals.DefaultAttempts; attempt++)
        {
            var calls = createCalls();
            var commit = new DeploymentCommit(manager, stack, NamespacesOf(calls));
            RequireUpToDate(deployment, calls, commit.DryRun);
            var writes = calls.ConvertAll(call => call.ToWrite(ct));
            var search = new WriteOrder(commit.DryRun, writes) { MayTakeOverRoutes = true };
            var order = await search.FindAsync(ct);
            var plan = PlanOf(manager, calls, commit.DryRun, search, order);
            if (order is null)
            {
                manager.Audit?.Fail();
                return plan;
            }
            var services = calls.Where(call => call.WritesService).ToLookup(call => call.Namespace, call => call.Name);
            if (!await commit.TryStoreAsync(search, writes, services, revision, ct))
                continue; // the state has changed since the copy was taken
            foreach (var index in commit.Deferred)
                plan.Results[index].Deferred = true;
            foreach (var index in order.Where(item => plan.Results[item] is { Status: null } or { Deferred: true }))
                await calls[index].CompleteAsync(manager, ct); // runs the request's side effects outside the store
            plan.Revisions = commit.Revisions.ToDictionary(pair => Namespaces.FromStored(pair.Key), pair => pair.Value);
            plan.Warnings = commit.Warnings;
            return plan;
        }
        throw DeploymentCommit.TooManyConflicts(stack);
    }

    private static IEnumerable<string> NamespacesOf(List<DryRunRequest> calls) =>
        calls.Where(call => call.IsInNamespace).Select(call => call.Namespace).Distinct();

    /// <summary>Optimistic concurrency: Basis is the state index at which the client read the stack. Fails if the
    /// stack, or a service that the client omitted as unchanged, was written after that index.</summary>
    private static void RequireUpToDate(DeploymentDto deployment, List<DryRunRequest> calls, DryRunCluster dryRun)
    {
        if (deployment is { Stack: { } stack, Basis: { } baseIndex } && NamespacesOf(calls)
            .SelectMany(ns => new StackRevisions(dryRun.Start.In(ns), stack).All)
            .Any(revision => revision.Meta.Version > baseIndex && !revision.IsExternal))
            throw ApiException.Conflict(
                $"another deployment has changed stack {stack} meanwhile", ErrorCodes.DeploymentOutdated);
        foreach (var call in calls.Where(call => call.IsUnchanged))
        {
            var state = dryRun.Start.In(call.Namespace);
            var service = dryRun.Manager.Caller.Has(new(Verb.Plan, "service"), Namespaces.FromStored(call.Namespace))
                ? state.ServiceNamed(call.Name)
                : null;
            // A missing Basis, or a service that the caller may not see, also counts as a change.
            if (service is null || !(state.Revision(service.Id, service.Revision)!.Meta.Version <= deployment.Basis))
                throw ApiException.Conflict(
                    $"another command has changed service {call.Name} meanwhile", ErrorCodes.DeploymentOutdated);
        }
    }

    private static DeploymentPlanDto PlanOf(
        ManagerContext manager, List<DryRunRequest> calls, DryRunCluster dryRun, WriteOrder search,
        IReadOnlyList<int>? order)
    {
        var denied = search.Rejections.Where(pair => pair.Value.Status == StatusCodes.Status403Forbidden).ToList();
        if (order is null && denied.Count > 0)
            manager.Audit?.Deny(string.Join(", ", denied.Select(pair => calls[pair.Key].Name)));
        return new DeploymentPlanDto { Order = order ?? [], Results = [.. calls.Select(ResultOf)] };

        DeploymentResultDto ResultOf(DryRunRequest call, int index)
        {
            if (search.Rejections.TryGetValue(index, out var rejection))
                return new() { Status = rejection.Status, Error = rejection.ToDto() };
            return order is null ? new() : call.ResultBetween(dryRun.Start, dryRun.State);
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
