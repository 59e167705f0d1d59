using Orchestrator.Control.Stacks;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Stacks;
using Orchestrator.Manager.Api.Volumes;

namespace Orchestrator.Manager.Api.Deployments;

/// <summary>Runs the batch of API requests of a stack deployment, and reports the result of each.</summary>
internal sealed class DeploymentWriter(ApiContext api, ManagerContext manager, DeploymentDto deployment)
{
    private readonly List<StagedRequest> _requests =
    [
        .. (deployment.Requests ?? [])
            .Select(dto => new StagedRequest(api, manager.Caller.In(dto.Namespace), dto, deployment)),
    ];

    private IEnumerable<string> StackNamespaces => _requests
        .Where(request => request is { Denial: null, IsInNamespace: true })
        .Select(request => request.Namespace).Distinct();

    /// <param name="isSubmission">false only validates and orders the requests</param>
    public async Task<DeploymentPlanDto> RunAsync(bool isSubmission, CancellationToken ct)
    {
        var stack = deployment.Stack ?? "";
        if (isSubmission)
        {
            if (stack.Length == 0)
                throw ApiException.Bad("Stack: the name of the stack is required");
            manager.Audit?.Name = $"{stack} (stack)";
        }
        var revision = new StackRevision { Stack = stack, BuiltImages = [.. deployment.BuiltImages ?? []] }
            .WithOrigin(manager, deployment.ClientLogin, RevisionOrigin.FromDto(deployment.Commit));
        revision = DeploymentMapper.WithUploads(revision, deployment.UploadServices ?? []);
        if (deployment.ListsUnappliedKeys)
            revision = revision with
            {
                CheckedServices = [.. _requests.Where(one => one.WritesService).Select(one => one.Name)],
            };
        var batch = new Batch(_requests, _requests.ConvertAll(request => request.ToWrite(ct)), revision);
        var run = new DeploymentRun(manager, stack, StackNamespaces)
        {
            IsSubmission = isSubmission, Tags = new(api.Registries, manager.Time),
            Files = OneShotMapper.FromDto(deployment.ProjectFiles),
        };
        var outcome = await run.RunAsync(dryRun =>
        {
            RequireUpToDate(dryRun);
            return batch;
        }, ct);
        if (outcome.Order is null && isSubmission)
            manager.Audit?.Fail();
        if (outcome.Commit is { } commit)
            // A rejected optional request has no effect, unless it removes an object that the rollout will release.
            foreach (var index in outcome.Order!)
                if (!outcome.Rejections.ContainsKey(index) || commit.Deferred.Contains(index))
                    await _requests[index].CompleteAsync(manager, ct);
        if (outcome.Order is null || isSubmission)
            AuditDenials(outcome);
        return ToDto(outcome);
    }

    /// <summary>Optimistic concurrency: <c>Basis</c> is the Raft index at which the client read the stack. Fails if the
    /// stack was deployed after that index, or if a service that the client omitted as unchanged was written.</summary>
    private void RequireUpToDate(DryRunCluster dryRun)
    {
        if (deployment is { Stack: { } stack, Basis: { } baseIndex } && StackNamespaces.Where(MayReadHistoryIn)
            .SelectMany(ns => new StackRevisions(dryRun.Start.In(ns), stack).All)
            .Any(revision => revision.Meta.Version > baseIndex && !revision.IsExternal)) // external: not a deployment
            throw ApiException.Conflict(
                $"another deployment has changed stack {stack} meanwhile", ErrorCodes.DeploymentOutdated);
        foreach (var request in _requests.Where(request => request is { Denial: null, IsUnchanged: true }))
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

    private void AuditDenials(DeploymentOutcome<Batch> outcome)
    {
        var denied = outcome.Rejections.Where(pair => pair.Value.Status == StatusCodes.Status403Forbidden)
            .Select(pair => _requests[pair.Key]).ToList();
        manager.Audit?.Parts.AddRange(denied.Select(request => request.ToAuditPart(StatusCodes.Status403Forbidden)));
        if (outcome.Order is null && denied.Count > 0) // the whole deployment was refused
            manager.Audit?.Deny(string.Join(", ", denied.Select(request => request.Name)));
    }

    private DeploymentPlanDto ToDto(DeploymentOutcome<Batch> outcome)
    {
        return new DeploymentPlanDto
        {
            Order = outcome.Order ?? [],
            Results = [.. _requests.Select(ResultOf)],
            Revisions = outcome.Commit?.Revisions.ToDictionary(ns => Namespaces.FromStored(ns.Key), ns => ns.Value),
            Warnings = outcome.Commit?.Warnings,
            OneShots = OneShotMapper.ToDtos(outcome.OneShots),
        };

        DeploymentResultDto ResultOf(StagedRequest request, int index)
        {
            DeploymentResultDto result = outcome.Rejections.TryGetValue(index, out var rejection)
                ? new() { Status = rejection.Status, Error = rejection.ToDto() }
                : outcome.Order is null ? new() : request.ResultBetween(outcome.Before, outcome.After);
            return result with
            {
                Deferred = outcome.Commit?.Deferred.Contains(index) == true,
                Differences = result.Warnings is [_, ..] && request.WritesService ? DifferencesOf(request) : null,
            };
        }

        List<ComposeDifferenceDto>? DifferencesOf(StagedRequest request)
        {
            if (outcome.After.In(request.Namespace).ServiceNamed(request.Name) is not { } service)
                return null;
            var differences = ComposeDifferences.Of(outcome.Before.In(request.Namespace), service.Spec).ToList();
            return differences.Count > 0 ? differences : null;
        }
    }

    private sealed record Batch(
        List<StagedRequest> Requests, IReadOnlyList<DeploymentWrite> Writes, StackRevision Revision) : IStackWrites
    {
        public ILookup<string, string> AwaitedServices(IReadOnlyDictionary<int, ApiException> rejections) => Requests
            .Where((request, index) => request.WritesService && !rejections.ContainsKey(index))
            .ToLookup(request => request.Namespace, request => request.Name);
    }
}
