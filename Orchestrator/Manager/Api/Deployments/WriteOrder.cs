using Orchestrator.Contracts;
using Orchestrator.Control.Gateway;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Deployments;

/// <summary>
/// Finds an order in which all API writes of a deployment are accepted, by a dry run on a private (scratch) copy of the
/// cluster state. Creations and updates ("changes") run before removals (<c>--prune</c>), unless a change is refused
/// without a removal. Writes are identified by their index.
/// </summary>
internal sealed class WriteOrder(ScratchCluster scratch, IReadOnlyList<DeploymentWrite> writes)
{
    private readonly SortedDictionary<int, ApiException> _refusals = [];
    private readonly List<int> _order = [];
    private Func<List<int>> _undoPruning = () => [];

    /// <summary>By write index, the error of each write whose last attempt was refused.</summary>
    public IReadOnlyDictionary<int, ApiException> Refusals => _refusals;

    /// <summary>If a change needs a pruned service's HTTP routes, frees them instead of removing it early.</summary>
    public bool MayTakeOverRoutes { get; init; }

    /// <summary>Leaves the result of the deployment in the scratch cluster.</summary>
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
        var (undo, pruningStart) = (scratch.Checkpoint(), _order.Count);
        var refused = await TryAllAsync([.. removals, .. InPhase(DeploymentPhases.Finish)], ct);
        _undoPruning = () =>
        {
            undo();
            return _order[pruningStart..];
        };
        return refused.Count == 0 ? _order : null;
    }

    /// <summary>Undoes the writes that follow all changes in the order found, and returns their indexes.</summary>
    public List<int> UndoPruning() => _undoPruning();

    /// <returns>whether a pruned service had routes that a refusal names</returns>
    private bool ReleaseRoutes(List<int> blocked, List<int> removals)
    {
        var owners = blocked.SelectMany(index => _refusals.GetValueOrDefault(index)?.ConflictsWith ?? []).ToHashSet();
        var owner = removals.Select(index => writes[index].RemovedFrom(scratch.State)).OfType<Service>()
            .FirstOrDefault(one => owners.Contains(one.Spec.Name) && GatewayOptions.Domains.IsSet(one.Spec));
        if (owner is not null)
            scratch.Apply(RouteTakeovers.Release(scratch.State, owner, scratch.Manager.Time.GetUtcNow()));
        return owner is not null;
    }

    private List<int> InPhase(string phase) =>
        [.. Enumerable.Range(0, writes.Count).Where(index => writes[index].Phase == phase)];

    /// <summary>Retries while there is progress: a later write may release a port, a domain or quota.</summary>
    /// <returns>the writes that remain</returns>
    private async Task<List<int>> TryAllAsync(List<int> pending, CancellationToken ct)
    {
        while (true)
        {
            var left = new SortedSet<int>();
            foreach (var index in pending)
                if (writes[index].After.Any(left.Contains) || !await TryAsync(index, ct))
                    left.Add(index);
            if (left.Count == pending.Count)
                return pending;
            pending = [.. left];
        }
    }

    /// <summary>Runs the blocked changes, each after the removals it needs. Those leave the removals list.</summary>
    private async Task<bool> TryWithEarlyRemovalsAsync(List<int> blocked, List<int> removals, CancellationToken ct)
    {
        // Trial: with everything pruned, the remaining refusals are final, and the order of the changes is known.
        var undo = Checkpoint();
        var refused = await TryAllAsync(removals, ct);
        var start = _order.Count;
        if ((await TryAllAsync(blocked, ct)).Count > 0 || refused.Count > 0)
            return false;
        var order = _order[start..];
        undo();
        // Replay in that order, and prune only when a change is refused.
        foreach (var index in order)
            while (!await TryAsync(index, ct))
            {
                if (await FindRemovalAsync(index, removals, ct) is not { } needed || !await TryAsync(needed, ct))
                    return false;
                removals.Remove(needed);
            }
        return true;
    }

    /// <summary>Prunes until the write is accepted, which shows that it needs the last removal. Undoes both.</summary>
    private async Task<int?> FindRemovalAsync(int index, List<int> removals, CancellationToken ct)
    {
        var undo = Checkpoint();
        var owners = _refusals[index].ConflictsWith ?? [];
        foreach (var removal in removals.OrderByDescending(one => owners.Contains(writes[one].Name)))
            if (await TryAsync(removal, ct) && await TryAsync(index, ct))
            {
                undo();
                return removal;
            }
        return null;
    }

    private Action Checkpoint()
    {
        var (undo, count) = (scratch.Checkpoint(), _order.Count);
        return () =>
        {
            undo();
            _order.RemoveRange(count, _order.Count - count);
        };
    }

    private async Task<bool> TryAsync(int index, CancellationToken ct)
    {
        ct.ThrowIfCancellationRequested();
        // An admission plugin reviews only the spec, which no other write changes, so its refusal is final.
        if (_refusals.GetValueOrDefault(index)?.Code == ErrorCodes.AdmissionRefused)
            return false;
        var undo = Checkpoint();
        try
        {
            await writes[index].RunAsync(scratch.Manager);
            _refusals.Remove(index);
        }
        catch (Exception e) when (e is not OperationCanceledException
            && RequestMiddleware.ToApiError(e) is { Code: not ErrorCodes.AdmissionUnavailable } refusal)
        {
            undo(); // a write may consist of several transactions
            _refusals[index] = refusal;
            if (!writes[index].IsOptional)
                return false;
        }
        _order.Add(index);
        return true;
    }
}
