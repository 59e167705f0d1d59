namespace Orchestrator.Client.Commands.Stacks;

/// <summary>
/// Sends a deployment's requests one by one. This is the fallback if a manager is older than version 0.5, or if the
/// requests exceed one Raft log entry. They are derived from the stack files and the cluster state, so running the
/// command again completes an interrupted deployment.
/// </summary>
/// <param name="isOrderValidated">a manager has validated the requests in this order; false before version 0.4</param>
internal sealed class StepwiseDeployment(
    IReadOnlyList<NamespaceDeploy> namespaces, IReadOnlyList<StackRequest> requests, bool isOrderValidated, DeploymentLog log)
{
    private readonly List<StackRequest> _deferred = [];
    private readonly HashSet<NamespaceDeploy> _withUnfinishedRevision = [];

    public static void WarnOfSize(Invocation cli) => cli.Error.WriteLine(
        "Warning: the changes are too large to be stored at once, so they are sent one by one. Let no other deployment "
        + "of the stack run meanwhile.");

    /// <param name="waits">the command waits for the services, and then calls <see cref="FinishAsync"/></param>
    public async Task SendAsync(bool waits, CancellationToken ct)
    {
        if (waits)
            _deferred.AddRange(namespaces.SelectMany(DeferredRemovalsOf));
        var first = requests.Except(_deferred).ToList();
        if (isOrderValidated)
            foreach (var request in first)
                await SendAsync(request, ct);
        else
            await LegacyDeployment.SendAsync(first, request => SendAsync(request, ct));
        if (_deferred.TrueForAll(IsFileRemoval)) // only a deferred service removal keeps the stack's revision open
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
        if (!_deferred.TrueForAll(IsFileRemoval))
            await FinishRevisionsAsync(ct);
    }

    private static bool IsFileRemoval(StackRequest request) => request.Phase == DeploymentPhases.Finish;

    /// <summary>The removals that wait until the services have converged. For Kubernetes manifests, these are secrets
    /// and configs, which a rollback needs. For Compose, they are services that old tasks still call.</summary>
    private List<StackRequest> DeferredRemovalsOf(NamespaceDeploy ns)
    {
        var services = ns.Changes.Services;
        if (ns.Plan.IsFromManifests)
            return [.. requests.Where(x => !services.IsEmpty && IsFileRemoval(x) && log.NamespaceOf(x) == ns)];
        if (!isOrderValidated || !services.Any(change => change.NeedsApply || change.Current?.UpdateStatus?.State == "updating"))
            return [];
        var names = DeferredRemovals.Choose(
            ns.Changes.Removed, services.Select(change => change.Current).OfType<ServiceDto>(),
            [.. services.Select(change => change.Desired)]);
        // Only trailing removals can be deferred. A removal before another request frees something that it needs.
        var deferred = requests.Reverse().TakeWhile(request => request.Phase == DeploymentPhases.Prune)
            .Where(request => names.Contains(request.Name)).Reverse().ToList();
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
        if (log.NamespaceOf(request) is { } ns && _withUnfinishedRevision.Add(ns) && !ns.Changes.IsEmpty)
            await StackRecording.BeginAsync(
                ns.Cli, ns.Plan.Name, namespaces.Except([ns]).Select(other => other.Name), ct);
        await request.SendAsync(ct);
        log.Write(request);
    }
}
