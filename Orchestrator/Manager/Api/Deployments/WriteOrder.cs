using Orchestrator.Contracts;
using Orchestrator.Control.Gateway;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Deployments;

/// <summary>
/// Orders the API writes of a deployment so that all are accepted, by dry runs on a private copy of the cluster state.
/// Creations and updates (the change phase) run before removals (the prune phase), unless one of them is rejected
/// without a removal. Writes are identified by their index.
/// </summary>
internal sealed class WriteOrder(DryRunCluster dryRun, IReadOnlyList<DeploymentWrite> writes)
{
    private readonly SortedDictionary<int, ApiException> _rejections = [];
    private readonly List<int> _order = [];
    private Func<List<int>> _undoPruning = () => [];

    public IReadOnlyDictionary<int, ApiException> Rejections => _rejections;

    /// <summary>Lets a write take over a pruned service's HTTP routes without removing that service early.</summary>
    public bool MayTakeOverRoutes { get; init; }

    /// <summary>Leaves the result of the deployment in the dry-run cluster.</summary>
    /// <returns>the indexes of all writes; null if no order works</returns>
    /// <exception cref="ApiException">an admission plugin is unavailable</exception>
    public async Task<IReadOnlyList<int>?> FindAsync(CancellationToken ct)
    {
        var removals = InPhase(DeploymentPhases.Prune);
        var blocked = await TryAllAsync(InPhase(DeploymentPhases.Change), ct);
        // Freeing a route is tried first, because it keeps the pruned service running until the end.
        while (blocked.Count > 0 && MayTakeOverRoutes && ReleaseRoutes(blocked, removals))
            blocked = await TryAllAsync(blocked, ct);
        if (blocked.Count > 0 && (removals.Count == 0 || !await TryWithEarlyRemovalsAsync(blocked, removals, ct)))
            return null;
        var (undo, pruningStart) = (dryRun.Checkpoint(), _order.Count);
        var rejected = await TryAllAsync([.. removals, .. InPhase(DeploymentPhases.Finish)], ct);
        _undoPruning = () =>
        {
            undo();
            return _order[pruningStart..];
        };
        return rejected.Count == 0 ? _order : null;
    }

    /// <summary>Undoes the final prune and finish phases in the dry-run cluster, and returns their writes.</summary>
    public List<int> UndoPruning() => _undoPruning();

    /// <summary>Frees the routes of a pruned service that blocks a write. False if there is none.</summary>
    private bool ReleaseRoutes(List<int> blocked, List<int> removals)
    {
        var blockers = blocked.SelectMany(index => _rejections.GetValueOrDefault(index)?.ConflictsWith ?? [])
            .ToHashSet();
        var owner = removals.Select(index => writes[index].RemovedFrom(dryRun.State)).OfType<Service>()
            .FirstOrDefault(pruned => blockers.Contains(pruned.Spec.Name) && GatewayOptions.Domains.IsSet(pruned.Spec));
        if (owner is not null)
            dryRun.Apply(RouteCutovers.Release(dryRun.State, owner, dryRun.Manager.Time.GetUtcNow()));
        return owner is not null;
    }

    private List<int> InPhase(string phase) =>
        [.. Enumerable.Range(0, writes.Count).Where(index => writes[index].Phase == phase)];

    /// <summary>Retries while there is progress: a later write may release a port, a domain or quota.</summary>
    /// <returns>the writes that are still rejected, or depend on a rejected write</returns>
    private async Task<List<int>> TryAllAsync(List<int> pending, CancellationToken ct)
    {
        while (true)
        {
            var blocked = new SortedSet<int>();
            foreach (var index in pending)
                if (writes[index].After.Any(blocked.Contains) || !await TryAsync(index, ct))
                    blocked.Add(index);
            if (blocked.Count == pending.Count)
                return pending;
            pending = [.. blocked];
        }
    }

    /// <summary>Runs each blocked write after the removals that it needs, and takes those off the list.</summary>
    private async Task<bool> TryWithEarlyRemovalsAsync(List<int> blocked, List<int> removals, CancellationToken ct)
    {
        // First run all removals as a trial. A write that is still rejected cannot succeed; the rest yield an order.
        var undo = Checkpoint();
        var rejectedRemovals = await TryAllAsync(removals, ct);
        var start = _order.Count;
        if ((await TryAllAsync(blocked, ct)).Count > 0 || rejectedRemovals.Count > 0)
            return false;
        var order = _order[start..];
        undo();
        // Then replay the writes in that order, and run a removal only when a write is rejected.
        foreach (var index in order)
            while (!await TryAsync(index, ct))
            {
                if (await FindRemovalAsync(index, removals, ct) is not { } needed || !await TryAsync(needed, ct))
                    return false;
                removals.Remove(needed);
            }
        return true;
    }

    /// <summary>Runs removals until the write is accepted, then undoes them and the write.</summary>
    /// <returns>the last removal, which the write therefore needs; null if the write is never accepted</returns>
    private async Task<int?> FindRemovalAsync(int index, List<int> removals, CancellationToken ct)
    {
        var undo = Checkpoint();
        var blockers = _rejections[index].ConflictsWith ?? [];
        foreach (var removal in removals.OrderByDescending(candidate => blockers.Contains(writes[candidate].Name)))
            if (await TryAsync(removal, ct) && await TryAsync(index, ct))
            {
                undo();
                return removal;
            }
        return null;
    }

    private Action Checkpoint()
    {
        var (undo, count) = (dryRun.Checkpoint(), _order.Count);
        return () =>
        {
            undo();
            _order.RemoveRange(count, _order.Count - count);
        };
    }

    private async Task<bool> TryAsync(int index, CancellationToken ct)
    {
        ct.ThrowIfCancellationRequested();
        // An admission plugin reviews only the spec, which no other write changes, so its rejection is final.
        if (_rejections.GetValueOrDefault(index)?.Code == ErrorCodes.AdmissionRefused)
            return false;
        var undo = Checkpoint();
        try
        {
            await writes[index].RunAsync(dryRun.Manager);
            _rejections.Remove(index);
        }
        catch (Exception e) when (e is not OperationCanceledException
            && RequestMiddleware.ToApiError(e) is { Code: not ErrorCodes.AdmissionUnavailable } rejection)
        {
            undo(); // a write may consist of several transactions
            _rejections[index] = rejection;
            if (!writes[index].IsOptional)
                return false;
        }
        _order.Add(index);
        return true;
    }
}
