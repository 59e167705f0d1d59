using Orchestrator.Control.Stacks;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Stacks;

namespace Orchestrator.Manager.Api.Deployments;

/// <summary>Runs the batch of API requests of a stack deployment. A dry run on a copy of the state finds an order in
/// which all are accepted. A submission also stores them in one transaction, and retries on conflict.</summary>
internal sealed class DeploymentWriter(
    HttpContext http, ManagerContext manager, DeploymentRoutes routes, DeploymentDto deployment, BuiltTagLookup tags)
{
    public async Task<DeploymentPlanDto> PlanAsync(CancellationToken ct)
    {
        var (requests, dryRun) = (NewRequests(), new DryRunCluster(manager));
        RequireUpToDate(requests, dryRun);
        var search = new WriteOrder(dryRun, requests.ConvertAll(request => request.ToWrite(ct)));
        var order = await search.FindAsync(ct);
        if (order is null)
            AuditDenials(requests, search, isRefused: true);
        var plan = PlanOf(requests, dryRun, search, order);
        if (order is null)
            return plan;
        var release = new Release(ReleaseKind.Deployment)
        {
            BuiltImages = deployment.BuiltImages ?? [], Files = OneShotMapper.FromDto(deployment.ProjectFiles),
        };
        plan.OneShots = OneShotMapper.ToDtos([.. requests.Where((request, index) => request.WritesService && !search.Rejections.ContainsKey(index))
            .GroupBy(request => request.Namespace, request => request.Name).SelectMany(ns => new OneShotPlan(dryRun.Start.In(ns.Key), dryRun.State.In(ns.Key), release with { Services = [.. ns] }).Verdicts)]);
        return plan;
    }

    public async Task<DeploymentPlanDto> SubmitAsync(CancellationToken ct)
    {
        if (deployment.Stack is not { Length: > 0 } stack)
            throw ApiException.Bad("Stack: the name of the stack is required");
        manager.Audit?.Name = $"{stack} (stack)";
        for (var attempt = 0; attempt < Proposals.DefaultAttempts; attempt++)
            if (await TrySubmitAsync(stack, NewRequests(), ct) is { } plan)
                return plan;
        throw DeploymentCommit.TooManyConflicts(stack);
    }

    /// <returns>null if the state has changed since the copy was taken</returns>
    private async Task<DeploymentPlanDto?> TrySubmitAsync(
        string stack, List<StagedRequest> requests, CancellationToken ct)
    {
        var commit = new DeploymentCommit(manager, stack, NamespacesOf(requests)) { Tags = tags, Files = OneShotMapper.FromDto(deployment.ProjectFiles) };
        RequireUpToDate(requests, commit.DryRun);
        var writes = requests.ConvertAll(request => request.ToWrite(ct));
        var search = new WriteOrder(commit.DryRun, writes) { MayTakeOverRoutes = true };
        var order = await search.FindAsync(ct);
        var plan = PlanOf(requests, commit.DryRun, search, order);
        if (order is null)
        {
            manager.Audit?.Fail();
            AuditDenials(requests, search, isRefused: true);
            return plan;
        }
        var services = requests
            .Where((request, index) => request.WritesService && !search.Rejections.ContainsKey(index))
            .ToLookup(request => request.Namespace, request => request.Name);
        var revision = new StackRevision { Stack = stack, BuiltImages = [.. deployment.BuiltImages ?? []] };
        revision = DeploymentMapper.WithUploads(revision, deployment.UploadServices ?? []);
        if (!await commit.TryStoreAsync(search, writes, services, revision, ct))
            return null;
        foreach (var index in commit.Deferred)
            plan.Results[index].Deferred = true;
        // A rejected optional request has no effect, unless it removes an object that the rollout will release.
        foreach (var index in order.Where(i => !search.Rejections.ContainsKey(i) || commit.Deferred.Contains(i)))
            await requests[index].CompleteAsync(manager, ct);
        AuditDenials(requests, search, isRefused: false);
        plan.Revisions = commit.Revisions.ToDictionary(pair => Namespaces.FromStored(pair.Key), pair => pair.Value);
        plan.Warnings = commit.Warnings;
        plan.OneShots = OneShotMapper.ToDtos(commit.OneShotVerdicts);
        return plan;
    }

    /// <summary>A request collects its result, so each attempt needs new ones.</summary>
    private List<StagedRequest> NewRequests() =>
        [.. (deployment.Requests ?? []).Select(dto => new StagedRequest(http, routes, dto, deployment.Placement))];

    private static IEnumerable<string> NamespacesOf(List<StagedRequest> requests) => requests
        .Where(request => request is { Denial: null, IsInNamespace: true })
        .Select(request => request.Namespace).Distinct();

    /// <summary>Optimistic concurrency: <c>Basis</c> is the Raft index at which the client read the stack. Fails if the
    /// stack was deployed after that index, or if a service that the client omitted as unchanged was written.</summary>
    private void RequireUpToDate(List<StagedRequest> requests, DryRunCluster dryRun)
    {
        if (deployment is { Stack: { } stack, Basis: { } baseIndex } && NamespacesOf(requests).Where(MayReadHistoryIn)
            .SelectMany(ns => new StackRevisions(dryRun.Start.In(ns), stack).All)
            .Any(revision => revision.Meta.Version > baseIndex && !revision.IsExternal)) // external: not a deployment
            throw ApiException.Conflict(
                $"another deployment has changed stack {stack} meanwhile", ErrorCodes.DeploymentOutdated);
        foreach (var request in requests.Where(request => request is { Denial: null, IsUnchanged: true }))
        {
            var state = dryRun.Start.In(request.Namespace);
            var service = state.ServiceNamed(request.Name);
            if (service is null || deployment.Basis is null
                || state.Revision(service.Id, service.Revision)!.Meta.Version > deployment.Basis)
                throw ApiException.Conflict(
                    $"another command has changed service {request.Name} meanwhile", ErrorCodes.DeploymentOutdated);
        }
    }

    /// <summary>A caller who may update services learns the revision number from each deployment.</summary>
    private bool MayReadHistoryIn(string ns) => Array.Exists(
        [Verb.Read, Verb.Update], verb => manager.Caller.Has(new(verb, "service"), Namespaces.FromStored(ns)));

    /// <param name="isRefused">the whole deployment was refused</param>
    private void AuditDenials(List<StagedRequest> requests, WriteOrder search, bool isRefused)
    {
        var denied = search.Rejections.Where(pair => pair.Value.Status == StatusCodes.Status403Forbidden)
            .Select(pair => requests[pair.Key]).ToList();
        manager.Audit?.Parts.AddRange(denied.Select(request => request.ToAuditPart(StatusCodes.Status403Forbidden)));
        if (isRefused && denied.Count > 0)
            manager.Audit?.Deny(string.Join(", ", denied.Select(request => request.Name)));
    }

    private static DeploymentPlanDto PlanOf(
        List<StagedRequest> requests, DryRunCluster dryRun, WriteOrder search, IReadOnlyList<int>? order)
    {
        return new DeploymentPlanDto { Order = order ?? [], Results = [.. requests.Select(ResultOf)] };

        DeploymentResultDto ResultOf(StagedRequest request, int index)
        {
            if (search.Rejections.TryGetValue(index, out var rejection))
                return new() { Status = rejection.Status, Error = rejection.ToDto() };
            return order is null ? new() : request.ResultBetween(dryRun.Start, dryRun.State);
        }
    }
}
