using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Contracts;
using Orchestrator.Control.Stacks;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Deployments;

/// <summary>Plans or submits a stack deployment: a batch of API requests. A dry run on a copy of the state finds an
/// order in which all are accepted. A submission stores them in one transaction, and retries on conflict.</summary>
internal sealed class DeploymentEndpoints(ApiContext context)
{
    private const int MaxRequests = 50_000;

    private static readonly TimeSpan MaxDuration = TimeSpan.FromMinutes(5);

    private delegate Task<DeploymentPlanDto> Handler(
        ManagerContext manager, DeploymentDto deployment, Func<List<DryRunRequest>> newRequests, CancellationToken ct);

    public void Map(IEndpointRouteBuilder routes)
    {
        var handlers = new Lazy<DeploymentRoutes>(() => new(routes, context)); // execute the batched requests
        routes.MapPost("/swarmnet/v1/deployments/plan", http => HandleAsync(http, handlers.Value, PlanAsync))
            .OnlyReads().Requires(Verb.Plan, "service");
        routes.MapPost("/swarmnet/v1/deployments", http => HandleAsync(http, handlers.Value, SubmitAsync))
            .Requires(Verb.Update, "service");
    }

    private async Task HandleAsync(HttpContext http, DeploymentRoutes apiHandlers, Handler handler)
    {
        var manager = context.RequireManager(http);
        var deployment = await RequestBody.ReadAsync(http, DeploymentJson.Wire.DeploymentDto, DeploymentDto.MaxBytes);
        var dtos = deployment.Requests ?? [];
        Validate(dtos);
        using var timeout = new CancellationTokenSource(MaxDuration, manager.Time);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, http.RequestAborted);
        try
        {
            var plan = await handler(
                manager, deployment,
                () => [.. dtos.Select(dto => new DryRunRequest(http, apiHandlers, dto, deployment.Placement))],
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
        ManagerContext manager, DeploymentDto deployment, Func<List<DryRunRequest>> newRequests, CancellationToken ct)
    {
        var (requests, dryRun) = (newRequests(), new DryRunCluster(manager));
        RequireUpToDate(deployment, requests, dryRun);
        var orderSearch = new WriteOrder(dryRun, [.. requests.Select(request => request.ToWrite(ct))]);
        return PlanOf(manager, requests, dryRun, orderSearch, await orderSearch.FindAsync(ct));
    }

    private static async Task<DeploymentPlanDto> SubmitAsync(
        ManagerContext manager, DeploymentDto deployment, Func<List<DryRunRequest>> newRequests, CancellationToken ct)
    {
        if (deployment.Stack is not { Length: > 0 } stack)
            throw ApiException.Bad("Stack: the name of the stack is required");
        manager.Audit?.Name = $"{stack} (stack)";
        var revision = new StackRevision { Stack = stack, BuiltImages = [.. deployment.BuiltImages ?? []] };
        for (var attempt = 0; attempt < Proposals.DefaultAttempts; attempt++)
        {
            var requests = newRequests();
            var commit = new DeploymentCommit(manager, stack, NamespacesOf(requests));
            RequireUpToDate(deployment, requests, commit.DryRun);
            var writes = requests.ConvertAll(request => request.ToWrite(ct));
            // A new service may take over the ingress routes of a service that this deployment prunes.
            var orderSearch = new WriteOrder(commit.DryRun, writes) { MayTakeOverRoutes = true };
            var order = await orderSearch.FindAsync(ct);
            var plan = PlanOf(manager, requests, commit.DryRun, orderSearch, order);
            if (order is null)
            {
                manager.Audit?.Fail();
                return plan;
            }
            var services = requests.Where(r => r.WritesService).ToLookup(r => r.Namespace, r => r.Name);
            if (!await commit.TryStoreAsync(orderSearch, writes, services, revision, ct))
                continue; // the state has changed since the copy was taken
            foreach (var index in commit.Deferred) // removals that the leader performs after the rollout
                plan.Results[index].Deferred = true;
            var accepted = order.Where(item => plan.Results[item] is { Status: null } or { Deferred: true });
            foreach (var index in accepted)
                await requests[index].CompleteAsync(manager, ct); // runs the request's side effects outside the store
            plan.Revisions = commit.Revisions.ToDictionary(pair => Namespaces.FromStored(pair.Key), pair => pair.Value);
            plan.Warnings = commit.Warnings;
            return plan;
        }
        throw DeploymentCommit.TooManyConflicts(stack);
    }

    private static IEnumerable<string> NamespacesOf(List<DryRunRequest> requests) =>
        requests.Where(request => request.IsInNamespace).Select(request => request.Namespace).Distinct();

    /// <summary>Optimistic concurrency: <c>Basis</c> is the Raft index at which the client read the stack. Fails if the
    /// stack was deployed after that index, or if a service that the client omitted as unchanged was written.</summary>
    private static void RequireUpToDate(DeploymentDto deployment, List<DryRunRequest> requests, DryRunCluster dryRun)
    {
        if (deployment is { Stack: { } stack, Basis: { } baseIndex } && NamespacesOf(requests)
            .SelectMany(ns => new StackRevisions(dryRun.Start.In(ns), stack).All)
            .Any(revision => revision.Meta.Version > baseIndex && !revision.IsExternal)) // external: not a deployment
            throw ApiException.Conflict(
                $"another deployment has changed stack {stack} meanwhile", ErrorCodes.DeploymentOutdated);
        foreach (var request in requests.Where(request => request.IsUnchanged))
        {
            var state = dryRun.Start.In(request.Namespace);
            var maySee = dryRun.Manager.Caller.Has(new(Verb.Plan, "service"), Namespaces.FromStored(request.Namespace));
            var service = maySee ? state.ServiceNamed(request.Name) : null;
            // A missing Basis, or a service that the caller may not see, also counts as a change.
            if (service is null || !(state.Revision(service.Id, service.Revision)!.Meta.Version <= deployment.Basis))
                throw ApiException.Conflict(
                    $"another command has changed service {request.Name} meanwhile", ErrorCodes.DeploymentOutdated);
        }
    }

    private static DeploymentPlanDto PlanOf(
        ManagerContext manager, List<DryRunRequest> requests, DryRunCluster dryRun, WriteOrder orderSearch,
        IReadOnlyList<int>? order)
    {
        var denied = orderSearch.Rejections.Where(pair => pair.Value.Status == StatusCodes.Status403Forbidden).ToList();
        if (order is null && denied.Count > 0)
            manager.Audit?.Deny(string.Join(", ", denied.Select(pair => requests[pair.Key].Name)));
        return new DeploymentPlanDto { Order = order ?? [], Results = [.. requests.Select(ResultOf)] };

        DeploymentResultDto ResultOf(DryRunRequest request, int index)
        {
            if (orderSearch.Rejections.TryGetValue(index, out var rejection))
                return new() { Status = rejection.Status, Error = rejection.ToDto() };
            return order is null ? new() : request.ResultBetween(dryRun.Start, dryRun.State);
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
