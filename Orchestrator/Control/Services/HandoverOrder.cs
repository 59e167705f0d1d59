using Orchestrator.Control.Gateway;
using Orchestrator.Control.Safety;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Services;

/// <summary>Decides whether an old task stops before its replacement starts (stop-first), or only after the replacement
/// runs (start-first).</summary>
internal sealed class HandoverOrder(TaskPlan plan, Service service, UpdateProgress progress)
{
    private UpdatePolicy Policy => progress.Update.Policy;

    public bool StopsFirst(ServiceTask old)
    {
        if (MustNotOverlap(old))
            return true;
        // By default, a move starts first, and an update has the service's default order.
        var usesDefaultOrder = Policy.Order is null && progress.IsDueForUpdate(old);
        if (usesDefaultOrder && HasNetworkSidecar(old))
            return true;
        if (progress.StaysBesideCanary(old))
            return false;
        return (usesDefaultOrder ? DefaultUpdateOrder() : Policy.Order) == UpdateOrder.StopFirst;
    }

    /// <summary>Whether a start-first update keeps the old task, because its replacement may still fail.</summary>
    public bool AwaitsStability(ServiceTask old, ServiceTask replacement) =>
        progress.Pace.IsUnproven(replacement) && progress.IsDueForUpdate(old) && !StopsFirst(old);

    /// <summary>As with Kubernetes' strategy Recreate: no new task starts until the old ones of all slots have stopped.
    /// A disruption budget could never allow that.</summary>
    public bool Recreates(ServiceTask task) => Policy is { Order: UpdateOrder.StopFirst, Parallelism: 0 }
        && WorkloadUpdates.AppliesTo(service.Spec) && !DisruptionCheck.HasBudget(plan.State, task);

    /// <summary>One of the specs allows only one task per slot, or both tasks would write to one mount.</summary>
    private bool MustNotOverlap(ServiceTask old) => ExclusiveServices.IsOnePerSlot(service.Spec)
        || ExclusiveServices.IsOnePerSlot(plan.State.SpecOf(old)) || progress.Update.IsSingleWriter(old)
        || !WriterClaims.Of(plan.State, service).IsEmpty;

    /// <summary>Such a sidecar joins a replacement only after the old task has stopped, so start-first would send
    /// requests to a task without it.</summary>
    private bool HasNetworkSidecar(ServiceTask task) => plan.State.DependentTasksOf(task.Id).Values
        .Any(dependent => ServiceOptions.NetworkFrom.IsSet(plan.State.SpecOf(dependent)));

    /// <summary>A removed ingress route still needs a running task until another service has taken it over.</summary>
    private UpdateOrder DefaultUpdateOrder() =>
        DefaultOrder.Of(service.FormerRoutes is null ? service.Spec : RouteCutovers.EffectiveSpec(plan.State, service));
}
