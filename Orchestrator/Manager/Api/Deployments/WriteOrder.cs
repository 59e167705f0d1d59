using Orchestrator.Control.Gateway;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Gateway;

namespace Orchestrator.Manager.Api.Deployments;

/// <summary>Finds an order in which all writes of a deployment are accepted, by trying them on a private copy of
/// the cluster state. A write is identified by its index.</summary>
/// <remarks>The phases normally run in this order: change (creations and updates), prune (removals), finish. A change
/// can be blocked by an object that is pruned later. For example, a renamed service needs the port of the old one. Only
/// the removals that such a change needs are moved before it.</remarks>
internal sealed class WriteOrder(DryRunCluster dryRun, IReadOnlyList<DeploymentWrite> writes)
{
    private readonly StagedWrites _staged = new(dryRun, writes);
    private StagedWrites.Savepoint? _beforePruning;

    public IReadOnlyDictionary<int, ApiException> Rejections => _staged.Rejections;

    /// <summary>Lets a write take over a pruned service's HTTP routes without removing that service early.</summary>
    public bool MayTakeOverRoutes { get; init; }

    /// <summary>Leaves the result of the deployment in the dry-run cluster.</summary>
    /// <returns>the indexes of all writes; null if no order works</returns>
    /// <exception cref="ApiException">an admission plugin is unavailable</exception>
    public async Task<IReadOnlyList<int>?> FindAsync(CancellationToken ct)
    {
        var removals = InPhase(WritePhase.Prune);
        var blocked = await _staged.StageAllAsync(InPhase(WritePhase.Change), ct);
        if (blocked.Count > 0)
        {
            // Services that get a login together can block each other, so from here on only the result is checked.
            dryRun.SkipRouteCheck();
            blocked = await _staged.StageAllAsync(blocked, ct);
        }
        // Freeing a route is tried first, because it keeps the pruned service running until the end.
        while (MayTakeOverRoutes && blocked.Count > 0 && PrunedRouteOwner(blocked, removals) is { } owner)
        {
            dryRun.Apply(RouteCutovers.Release(dryRun.State, owner, dryRun.Manager.Time.GetUtcNow()));
            blocked = await _staged.StageAllAsync(blocked, ct);
        }
        if (blocked.Count > 0 && !await TryStageWithEarlyRemovalsAsync(blocked, removals, ct))
            return null;
        _beforePruning = _staged.Save();
        var rejected = await _staged.StageAllAsync([.. Unstaged(removals), .. InPhase(WritePhase.Finish)], ct);
        return rejected.Count == 0 && AcceptFinalRoutes() ? [.. _staged.Order] : null;
    }

    /// <summary>Undoes the prune and finish phases of the order that was found, and returns their writes. The caller
    /// can then leave removals to the leader, which performs them after the rollout.</summary>
    public List<int> UndoPruning() => _staged.RollBackTo(_beforePruning!);

    /// <summary>Rejects the writes that leave a route unprotected, unless each was checked on its own.</summary>
    private bool AcceptFinalRoutes()
    {
        if (!dryRun.Manager.SkipsRouteCheck)
            return true;
        // A secret may have the name of a service, and is then written before it.
        var written = (
            from index in _staged.Order.Reverse()
            let service = dryRun.State.In(writes[index].Namespace).ServiceNamed(writes[index].Name)
            where service is not null && writes[index].Operation is not ObjectWrite.Removal
            select (Index: index, Service: service)).DistinctBy(write => write.Service.Id).ToList();
        var refusals = BypassAdmission.RouteRefusals(
            dryRun.Manager, dryRun.Start, dryRun.State, written.Select(write => write.Service));
        foreach (var (index, service) in written.Where(write => refusals.ContainsKey(write.Service.Id)))
            _staged.Reject(index, refusals[service.Id]);
        return refusals.Count == 0;
    }

    private List<int> InPhase(WritePhase phase) =>
        [.. Enumerable.Range(0, writes.Count).Where(index => writes[index].Phase == phase)];

    private List<int> Unstaged(List<int> removals) => [.. removals.Except(_staged.Order)];

    /// <summary>A service that is to be pruned, has HTTP routes, and conflicts with a blocked write.</summary>
    private Service? PrunedRouteOwner(List<int> blocked, List<int> removals)
    {
        var blockers = blocked.SelectMany(BlockersOf).ToHashSet();
        return removals.Select(index => writes[index].RemovedFrom(dryRun.State)).OfType<Service>()
            .FirstOrDefault(pruned => blockers.Contains(pruned.Spec.Name) && GatewayOptions.Domains.IsSet(pruned.Spec));
    }

    private IReadOnlyList<string> BlockersOf(int write) => Rejections.GetValueOrDefault(write)?.ConflictsWith ?? [];

    /// <summary>Stages each blocked write after the removals that it needs.</summary>
    private async Task<bool> TryStageWithEarlyRemovalsAsync(List<int> blocked, List<int> removals, CancellationToken ct)
    {
        if (removals.Count == 0 || await OrderAfterAllRemovalsAsync(blocked, removals, ct) is not { } order)
            return false;
        foreach (var write in order)
            while (!await _staged.TryStageAsync(write, ct))
            {
                var needed = await FindNeededRemovalAsync(write, removals, ct);
                if (needed is null || !await _staged.TryStageAsync(needed.Value, ct))
                    return false;
            }
        return true;
    }

    /// <summary>A trial of the best case: stages all removals and then the blocked writes, and undoes both.</summary>
    /// <returns>the order in which the blocked writes were accepted; null if anything is rejected even then</returns>
    private async Task<List<int>?> OrderAfterAllRemovalsAsync(
        List<int> blocked, List<int> removals, CancellationToken ct)
    {
        var start = _staged.Save();
        var rejectedRemovals = await _staged.StageAllAsync(removals, ct);
        var stillBlocked = await _staged.StageAllAsync(blocked, ct);
        if (rejectedRemovals.Count > 0 || stillBlocked.Count > 0)
            return null;
        return [.. _staged.RollBackTo(start).Except(removals)];
    }

    /// <summary>A trial that stages one removal after another until the write is accepted, and then undoes all of them.
    /// It begins with the objects that the write has conflicted with.</summary>
    /// <returns>the last removal, which the write therefore needs; null if the write is never accepted</returns>
    private async Task<int?> FindNeededRemovalAsync(int write, List<int> removals, CancellationToken ct)
    {
        var start = _staged.Save();
        var blockers = BlockersOf(write);
        foreach (var removal in Unstaged(removals).OrderByDescending(index => blockers.Contains(writes[index].Name)))
            if (await _staged.TryStageAsync(removal, ct) && await _staged.TryStageAsync(write, ct))
            {
                _staged.RollBackTo(start);
                return removal;
            }
        return null;
    }
}
