using Orchestrator.Client.Commands.Access;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Validates a stack's API requests in all its namespaces together, and then sends them.</summary>
/// <remarks><see cref="ValidateAsync"/> has a manager dry-run and order the requests. The first possible path is used:
/// 1. Batch: the client submits all requests at once, and the leader executes them. This needs the dry run.
/// 2. Stepwise: the managers cannot store a batch, so the client sends the requests one by one in the validated order.
/// 3. Unordered: without a dry run, each service is previewed alone, and a request that conflicts is retried later.
/// Only the size of the batch selects a later path.</remarks>
internal sealed class StackDeployment
{
    private readonly IReadOnlyList<NamespaceDeploy> _namespaces;
    private readonly List<StackRequests> _requestSets; // one for each namespace
    private readonly List<StackRequest> _finalRequests;
    private readonly DeploymentLog _log;
    private readonly List<StackRequest> _deferred = []; // removals that the leader runs once the services are ready
    private IReadOnlyList<StackRequest>? _validatedOrder; // null without a dry run
    private IReadOnlyDictionary<string, ulong> _revisions = ImmutableDictionary<string, ulong>.Empty;
    private StepwiseDeployment? _stepwise; // null unless the requests were sent one by one

    /// <param name="last">requests to run after all others</param>
    public StackDeployment(
        IReadOnlyList<NamespaceDeploy> namespaces, TextWriter log, params IEnumerable<StackRequest> last)
    {
        (_namespaces, _finalRequests) = (namespaces, [.. last]);
        _requestSets = [.. namespaces.Select(ns => new StackRequests(ns))];
        var namespaceOf = namespaces.Zip(_requestSets)
            .SelectMany(pair => pair.Second.All, (pair, request) => (request, pair.First));
        _log = new(log, namespaceOf.ToDictionary(), hasHeadings: namespaces.Count > 1);
    }

    /// <summary>The Raft index before the stack was read, to detect conflicts; null for a preview.</summary>
    public required ulong? BaseIndex { get; init; }

    /// <inheritdoc cref="DeploymentDto.BuiltImages"/>
    public IReadOnlyList<string> BuiltImages { get; init; } = [];

    /// <inheritdoc cref="DeploymentDto.ShowValues"/>
    public bool ShowsValues { get; init; }

    public ComposeHint Hint { get; init; } = new();

    /// <summary>For the history. A task, so that Git runs during builds and validation.</summary>
    public Task<GitCommitDto?> Commit { get; init; } = Task.FromResult<GitCommitDto?>(null);

    private Invocation Cli =>
        (_namespaces.FirstOrDefault(ns => ns.ExistingCli.Address.Namespace is null) ?? _namespaces[0]).ExistingCli;

    private DeploymentDto EmptyDeployment => new()
    {
        Stack = _namespaces[0].Plan.Name, Basis = BaseIndex, BuiltImages = BuiltImages, ShowValues = ShowsValues,
        ListsUnappliedKeys = true,
        UploadServices = [.. StackPaths.UploadServicesOf(_namespaces[0].Changes)], // only Compose stacks have uploads
        ProjectFiles = _namespaces[0].Changes.ProjectFiles,
    };

    private string Source => _namespaces[0].Plan.IsFromManifests ? "the manifests" : "the Compose files";

    /// <summary>Fills in <see cref="NamespaceDeploy.Changes"/> without changing anything in the cluster.</summary>
    /// <param name="isPreview">nothing will be sent</param>
    /// <exception cref="CliException">the managers reject the deployment</exception>
    public async Task ValidateAsync(bool isPreview, CancellationToken ct)
    {
        var requests = WithSetupAndFinish(_requestSets.SelectMany(set => set.All));
        if (_namespaces.Count > 0 && await DryRunAsync(requests, isPreview, ct) is { } plan)
        {
            _validatedOrder = [.. plan.Order.Select(index => requests[index])];
            _requestSets.ForEach(set => set.ApplyResults(Hint));
            TakeVerdicts(plan);
            return;
        }
        foreach (var ns in _namespaces)
            ns.Changes = await ServicePreviews.CreateAsync(ns, ShowsValues, ct);
    }

    /// <param name="retrier">retries the submission; null submits only once</param>
    /// <param name="waits">the command waits for the services, and then calls <see cref="FinishAsync"/></param>
    public async Task SendAsync(DeployRetrier? retrier, bool waits, CancellationToken ct)
    {
        var isValidated = _validatedOrder is not null;
        if (isValidated && await TrySubmitBatchAsync(retrier, waits, ct))
            return;
        var requests = _validatedOrder ?? WithSetupAndFinish(_requestSets.SelectMany(set => set.All));
        foreach (var ns in _namespaces)
            StepwiseDeployment.ApplyVerdicts(ns);
        _stepwise = new(_namespaces, requests, isValidated, _log) { Commit = await Commit };
        await _stepwise.SendAsync(waits, ct);
    }

    /// <returns>the stack revision; null unless the leader executes the deployment in that namespace</returns>
    public ulong? RevisionIn(NamespaceDeploy ns)
    {
        if (ns.Name.Length == 0) // a Compose stack has a single, unnamed namespace
            return _revisions.Count == 0 ? null : _revisions.Values.Single();
        return _revisions.TryGetValue(ns.Name, out var number) ? number : null;
    }

    /// <summary>Call this after the deployment has succeeded.</summary>
    public Task FinishAsync(CancellationToken ct)
    {
        _deferred.ForEach(_log.Write);
        return _stepwise?.FinishAsync(ct) ?? Task.CompletedTask;
    }

    private List<StackRequest> WithSetupAndFinish(IEnumerable<StackRequest> requests) =>
        [.. _requestSets.Select(set => set.Namespace).OfType<StackRequest>(), .. requests, .. _finalRequests];

    private async Task<DeploymentPlanDto?> DryRunAsync(List<StackRequest> batch, bool isPreview, CancellationToken ct)
    {
        try
        {
            var deployment = EmptyDeployment with { Placement = isPreview }; // a preview also simulates scheduling
            return await DeploymentBatch.PostAsync(batch, deployment, Source, isSubmission: false, ct);
        }
        catch (CliException e) when (isPreview && e.Code == ErrorCodes.Forbidden)
        {
            // A caller who may plan but not write, such as the reviewer of a change, still gets a preview.
            if (await MayAsync("create") || await MayAsync("update"))
                throw;
            Cli.Error.WriteLine("Warning: your roles do not allow this deployment, so it was only partly validated.");
            return null;
        }

        async Task<bool> MayAsync(string verb) =>
            (await Cli.Api.GetIdentityAsync(null, verb, "service", ct)).Allowed != false;
    }

    private async Task<bool> TrySubmitBatchAsync(DeployRetrier? retrier, bool waits, CancellationToken ct)
    {
        // Before the preparation, which creates folders in the project.
        var deployment = EmptyDeployment with { Commit = await Commit, ClientLogin = Cli.Context.LoginName() };
        var prepared = new List<StackRequest>();
        foreach (var set in _requestSets)
            prepared.AddRange(await set.PrepareSubmissionAsync(ct));
        var requests = WithSetupAndFinish(prepared);
        if (await (retrier?.SendAsync(SubmitAsync, ct) ?? SubmitAsync()) is not { } plan)
        {
            _requestSets.ForEach(set => set.AbandonSubmission());
            return false;
        }
        _revisions = plan.Revisions ?? _revisions;
        ReportSubmission(requests, plan, waits);
        TakeVerdicts(plan);
        OneShotLines.Write(Cli, Cli.Error, plan.OneShots);
        return true;

        Task<DeploymentPlanDto?> SubmitAsync() =>
            DeploymentBatch.PostAsync(requests, deployment, Source, isSubmission: true, ct);
    }

    private void TakeVerdicts(DeploymentPlanDto plan)
    {
        foreach (var ns in _namespaces)
            ns.Changes = ns.Changes with
            {
                OneShots = [.. (plan.OneShots ?? []).Where(verdict => ns.Name is "" || verdict.Namespace == ns.Name)],
            };
    }

    private void ReportSubmission(List<StackRequest> requests, DeploymentPlanDto plan, bool waits)
    {
        var warnings = new List<string>();
        foreach (var request in plan.Order.Select(index => requests[index]))
        {
            var result = request.Result!;
            warnings.AddRange(Hint.Take(request.Name, result));
            if (result.Deferred && waits)
                _deferred.Add(request);
            else
                _log.Write(request);
            var hasFailed = result is { Status: not null, Deferred: false }; // only errors have a status
            if (hasFailed && request.Action.Split(' ') is ["remove", var kind])
                FileRequests.WarnNotRemoved(request.Cli, $"{kind} {request.Name}", result.Error?.Message);
        }
        Cli.Warn([.. warnings.Union(plan.Warnings ?? [])]);
        AnnounceDeferred(Cli, requests.Where(request => request.Result!.Deferred).Select(request => request.Name));
    }

    public static void AnnounceDeferred(Invocation cli, IEnumerable<string> names)
    {
        if (string.Join(", ", names) is { Length: > 0 } list)
            cli.Error.WriteLine($"Pruned once the stack's services are ready: {list}");
    }
}
