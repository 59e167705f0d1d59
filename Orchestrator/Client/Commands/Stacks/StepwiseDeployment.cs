namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Sends a deployment's requests one by one. This is the fallback if the requests exceed one Raft log
/// entry. Running the command again completes an interrupted deployment.</summary>
/// <remarks>The stack's history records the deployment as a revision in each namespace. The client begins the revision
/// before its first change there, and finishes it once it has created, updated and removed all services.</remarks>
/// <param name="isOrderValidated">a manager has validated the requests in this order</param>
internal sealed class StepwiseDeployment(
    IReadOnlyList<NamespaceDeploy> namespaces, IReadOnlyList<StackRequest> requests, bool isOrderValidated,
    DeploymentLog log)
{
    private readonly List<StackRequest> _deferred = [];
    private readonly HashSet<NamespaceDeploy> _begunNamespaces = [];

    public GitCommitDto? Commit { get; init; }

    private bool DefersServiceRemoval => _deferred.Exists(request => request.Phase == DeploymentPhases.Prune);

    public static void WarnOfSize(Invocation cli) => cli.Error.WriteLine(
        "Warning: the changes are too large to be stored at once, so they are sent one by one. Let no other deployment "
        + "of the stack run meanwhile.");

    /// <summary>Single requests have no step that starts or holds one-shots, so they carry the managers' verdicts: a
    /// one-shot that runs is forced, and one that is skipped keeps its spec.</summary>
    public static void ApplyVerdicts(NamespaceDeploy ns)
    {
        OneShotLines.Write(ns.Cli, ns.Cli.Error, ns.Changes.OneShots);
        ns.Changes = ns.Changes with { Services = [.. ns.Changes.Services.Select(WithVerdict)] };

        ServiceChange WithVerdict(ServiceChange change)
        {
            var action = ns.Changes.OneShots.FirstOrDefault(verdict => verdict.Service == change.Name)?.Action;
            if (change.Current is null || action is null or OneShotVerdictDto.Continue)
                return change;
            if (action == OneShotVerdictDto.Skip)
                return change.Diff?.Changes.Any(IsOfTasks) == true
                    ? change with { Diff = new(), Resumes = false, RegistryAuth = null }
                    : change;
            change.Desired.TaskTemplate!.ForceUpdate++;
            return change with { Resumes = true };
        }

        static bool IsOfTasks(SpecChangeDto change) =>
            change.Field.StartsWith(nameof(ServiceSpecDto.TaskTemplate), StringComparison.Ordinal);
    }

    /// <param name="waits">the command waits for the services, and then calls <see cref="FinishAsync"/></param>
    public async Task SendAsync(bool waits, CancellationToken ct)
    {
        if (waits)
            _deferred.AddRange(namespaces.SelectMany(
                ns => ns.Plan.IsFromManifests ? DeferredFileRemovals(ns) : DeferredServiceRemovals(ns)));
        var immediate = requests.Except(_deferred).ToList();
        if (isOrderValidated)
            foreach (var request in immediate)
                await SendAsync(request, ct);
        else
            await UnorderedRequests.SendAsync(immediate, request => SendAsync(request, ct));
        if (!DefersServiceRemoval)
            await FinishRevisionsAsync(ct);
    }

    /// <summary>Sends the removals that had to wait for the services.</summary>
    public async Task FinishAsync(CancellationToken ct)
    {
        foreach (var request in _deferred)
        {
            await request.SendAsync(ct);
            log.Write(request);
        }
        if (DefersServiceRemoval)
            await FinishRevisionsAsync(ct);
    }

    /// <summary>For manifests: secrets and configs are kept until convergence, because a rollback needs them.</summary>
    private List<StackRequest> DeferredFileRemovals(NamespaceDeploy ns) => ns.Changes.Services.IsEmpty
        ? []
        : [.. requests.Where(request => request.Phase == DeploymentPhases.Finish && log.NamespaceOf(request) == ns)];

    /// <summary>For Compose: pruned services are kept until convergence if old tasks still call them.</summary>
    private List<StackRequest> DeferredServiceRemovals(NamespaceDeploy ns)
    {
        var services = ns.Changes.Services;
        if (!isOrderValidated || !services.Any(x => x.NeedsApply || x.Current?.UpdateStatus?.State == "updating"))
            return []; // the order of the requests is unknown, or no update keeps old tasks running
        var stillCalled = DeferredRemovals.Choose(
            ns.Changes.Removed, services.Select(service => service.Current).OfType<ServiceDto>(),
            [.. services.Select(service => service.Desired)]);
        // Only trailing removals can be deferred. A removal before another request frees something that it needs.
        var deferred = requests.Reverse().TakeWhile(request => request.Phase == DeploymentPhases.Prune)
            .Where(request => stillCalled.Contains(request.Name)).Reverse().ToList();
        DeferredRemovals.Announce(ns.Cli, deferred.Select(request => request.Name));
        return deferred;
    }

    private async Task FinishRevisionsAsync(CancellationToken ct)
    {
        foreach (var ns in namespaces)
            await StackRecording.FinishAsync(ns.Cli, ns.Plan.Name, ct);
    }

    private async Task SendAsync(StackRequest request, CancellationToken ct)
    {
        if (log.NamespaceOf(request) is { } ns && _begunNamespaces.Add(ns) && !ns.Changes.IsEmpty)
            await StackRecording.BeginAsync(
                ns.Cli, ns.Plan.Name, namespaces.Except([ns]).Select(other => other.Name), Commit, ct);
        await request.SendAsync(ct);
        log.Write(request);
    }
}
