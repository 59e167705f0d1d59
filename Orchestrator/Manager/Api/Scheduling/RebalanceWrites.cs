using Orchestrator.Control.Scheduling.Rebalancing;
using Orchestrator.Control.Store;
using Orchestrator.Control.Usage;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Scheduling;

/// <summary>Marks the tasks to move. Reconciliation then replaces them.</summary>
/// <param name="services">the services that the user named; empty selects all</param>
internal sealed class RebalanceWrites(
    ManagerContext manager, IReadOnlyList<string> services, int maxMoves, UsageSnapshot usage)
{
    public RebalancePlan Plan(StateSnapshot state)
    {
        var named = services.Select(name => Lookups.Service(state.In(manager.Namespace), name ?? ""))
            .DistinctBy(service => service.Id);
        var scope = services.Count == 0
            ? new RebalanceScope(state.Services.Values, maxMoves, WithLocalData: false)
            : new RebalanceScope(named, maxMoves, WithLocalData: true);
        return Rebalancer.Plan(state, scope, manager.Time.GetUtcNow(), usage);
    }

    public async Task<RebalancePlan> BeginAsync(CancellationToken ct)
    {
        var plan = Plan(manager.State);
        if (plan.Moves.IsEmpty)
            return plan;
        await manager.CommitAsync(state =>
        {
            plan = Plan(state);
            return Rebalancer.Evict(plan.Moves, manager.Time.GetUtcNow());
        }, ct);
        return plan;
    }
}
