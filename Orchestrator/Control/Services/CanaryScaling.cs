using Orchestrator.Control.Traffic;

namespace Orchestrator.Control.Services;

/// <summary>Chooses the slots (replicas) to remove when scaling down a canary update. A traffic split needs both
/// revisions, so one old slot (the baseline) stays as an extra replica if the canaries fill all replicas.</summary>
internal static class CanaryScaling
{
    /// <summary>True in the canary stage, and in the promotion or rollback that removes the extra replica.</summary>
    public static bool Applies(Service service) => CanarySplit.IsCanaryStage(service)
        || service.UpdateStatus is { State: UpdateState.RollbackStarted }
        || (service.UpdateStatus is { State: UpdateState.Updating } && CanarySplit.IsRequested(service.Spec));

    /// <param name="tasks">all tasks that should be running, in the usual scale-down order</param>
    /// <param name="replicas">at least 1</param>
    public static HashSet<int> SlotsToRemove(Service service, IEnumerable<ServiceTask> tasks, int replicas)
    {
        // Every sort here is stable and puts the slots to keep first. Ties go to ready slots, then to the usual order.
        var slots = tasks.GroupBy(task => task.Slot).Reverse()
            .OrderByDescending(slot => slot.Any(task => task.Status.IsServing)).ToList();
        if (!CanarySplit.IsCanaryStage(service)) // after promotion or rollback, the current template is the one to keep
            return SlotsAfterFirst(replicas, slots.OrderByDescending(HasReadyNewTask));
        if (service.UpdateStatus!.HasFailed)
            return SlotsAfterFirst(replicas, slots.OrderByDescending(HasReadyOldTask));

        // Keep the baseline (a slot with an old task) first, then the canaries.
        var baseline = slots.Where(slot => !slot.All(IsNew))
            .OrderByDescending(HasReadyOldTask).ThenByDescending(HasCanary).FirstOrDefault();
        var allowsExtra = CanarySplit.IsRequested(service.Spec) && !ExclusiveServices.IsOnePerSlot(service.Spec);
        var displacesCanary = baseline is not null && !HasCanary(baseline) && slots.Count(HasCanary) >= replicas;
        var preferred = slots.OrderByDescending(slot => slot == baseline).ThenByDescending(HasCanary);
        return SlotsAfterFirst(displacesCanary && allowsExtra ? replicas + 1 : replicas, preferred);

        bool IsNew(ServiceTask task) => task.Revision == service.TemplateRevision;

        bool HasCanary(IEnumerable<ServiceTask> slot) => slot.Any(IsNew);

        bool HasReadyNewTask(IEnumerable<ServiceTask> slot) => slot.Any(task => IsNew(task) && task.Status.IsServing);

        bool HasReadyOldTask(IEnumerable<ServiceTask> slot) => slot.Any(task => !IsNew(task) && task.Status.IsServing);
    }

    private static HashSet<int> SlotsAfterFirst(int count, IEnumerable<IGrouping<int, ServiceTask>> slots) =>
        [.. slots.Skip(count).Select(slot => slot.Key)];
}
