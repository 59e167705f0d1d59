using Orchestrator.Control.Stacks;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Stacks;
using Orchestrator.Manager.Api.Volumes;

namespace Orchestrator.Manager.Api.Deployments;

/// <summary>The API requests of a deployment, and the result of each.</summary>
internal sealed class RequestBatch : IStackWrites
{
    private readonly ManagerContext _manager;
    private readonly DeploymentDto _deployment;
    private readonly List<StagedRequest> _requests;
    private readonly CancellationToken _ct;

    /// <param name="callerOf">null runs every request as the manager's caller</param>
    public RequestBatch(
        ApiContext api, ManagerContext manager, DeploymentDto deployment, CancellationToken ct,
        Func<DeploymentRequestDto, Caller>? callerOf = null)
    {
        (_manager, _deployment, _ct) = (manager, deployment, ct);
        _requests =
        [
            .. from dto in deployment.Requests ?? []
               select new StagedRequest(
                   api, (callerOf?.Invoke(dto) ?? manager.Caller).In(dto.Namespace), dto, deployment),
        ];
        Writes = _requests.ConvertAll(request => request.ToWrite(ct));
        var revision = new StackRevision
        {
            Stack = deployment.Stack ?? "",
            BuiltImages = [.. deployment.BuiltImages ?? []],
            CheckedServices =
                [.. _requests.Where(one => deployment.ListsUnappliedKeys && one.WritesService).Select(one => one.Name)],
            Deployment = new() { UploadServices = [.. (deployment.UploadServices ?? []).OfType<string>()] },
        };
        Revision = revision.WithOrigin(manager, deployment.ClientLogin, RevisionOrigin.FromDto(deployment.Commit));
    }

    public IReadOnlyList<DeploymentWrite> Writes { get; }

    public StackRevision Revision { get; }

    public IEnumerable<string> StackNamespaces => _requests
        .Where(request => request is { Denial: null, IsInNamespace: true })
        .Select(request => request.Namespace).Distinct();

    /// <summary>The changes of other commands do not count.</summary>
    public static bool WasDeployedSince(StateSnapshot state, string stack, ulong index) =>
        new StackRevisions(state, stack).All.Any(revision => revision.Meta.Version > index && !revision.IsExternal);

    public static bool WasWrittenSince(StateSnapshot state, Service service, ulong index) =>
        state.Revision(service.Id, service.Revision)!.Meta.Version > index;

    public ILookup<string, string> AwaitedServices(IReadOnlyDictionary<int, ApiException> rejections) => _requests
        .Where((request, index) => request.WritesService && !rejections.ContainsKey(index))
        .ToLookup(request => request.Namespace, request => request.Name);

    /// <summary>Optimistic concurrency for a client that has compared the stack itself. Fails if the stack was deployed
    /// after the client's read, or if a service that the client omitted as unchanged was written.</summary>
    public RequestBatch RequireUpToDate(StateSnapshot state)
    {
        if (_deployment is { Stack: { } stack, Basis: { } basis }
            && StackNamespaces.Where(MayReadHistoryIn).Any(ns => WasDeployedSince(state.In(ns), stack, basis)))
            throw ApiException.Conflict(
                $"another deployment has changed stack {stack} meanwhile", ErrorCodes.DeploymentOutdated);
        foreach (var request in _requests.Where(request => request is { Denial: null, IsUnchanged: true }))
            if (state.In(request.Namespace).ServiceNamed(request.Name) is not { } service
                || WasWrittenSince(state, service, _deployment.Basis ?? 0))
                throw ApiException.Conflict(
                    $"another command has changed service {request.Name} meanwhile", ErrorCodes.DeploymentOutdated);
        return this;
    }

    /// <summary>Adds the stored requests to the audit log.</summary>
    public async Task CompleteAsync(DeploymentOutcome outcome)
    {
        if (outcome.Commit is not { } commit)
            return;
        // A rejected optional request has no effect, unless it removes an object that the rollout will release.
        foreach (var index in outcome.Order!)
            if (!outcome.Rejections.ContainsKey(index) || commit.Deferred.Contains(index))
                await _requests[index].CompleteAsync(_manager, _ct);
        AuditDenials(outcome);
    }

    public void AuditDenials(DeploymentOutcome outcome)
    {
        var denied = outcome.Rejections.Where(pair => pair.Value.Status == StatusCodes.Status403Forbidden)
            .Select(pair => _requests[pair.Key]).ToList();
        _manager.Audit?.Parts.AddRange(denied.Select(request => request.ToAuditPart(StatusCodes.Status403Forbidden)));
        if (outcome.Order is null && denied.Count > 0) // the whole deployment was refused
            _manager.Audit?.Deny(string.Join(", ", denied.Select(request => request.Name)));
    }

    public List<DeploymentResultDto> ResultsOf(DeploymentOutcome outcome)
    {
        return [.. _requests.Select(ResultOf)];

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

    /// <summary>A caller who may update services learns the revision number from each deployment.</summary>
    private bool MayReadHistoryIn(string ns) => Array.Exists(
        [Verb.Read, Verb.Update], verb => _manager.Caller.Has(new(verb, "service"), Namespaces.FromStored(ns)));
}
