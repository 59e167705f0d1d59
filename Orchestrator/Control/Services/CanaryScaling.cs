using Orchestrator.Control.Traffic;

namespace Orchestrator.Control.Services;

/// <summary>Chooses the slots (replica numbers) to remove during a canary, so that both revisions serve.</summary>
internal static class CanaryScaling
{
    /// <summary>Also during the promotion or rollback, which removes the extra slot that the old task kept.</summary>
    public static bool Applies(Service service) => CanarySplit.IsCanaryStage(service)
        || service.UpdateStatus is { State: UpdateState.RollbackStarted }
        || (service.UpdateStatus is { State: UpdateState.Updating } && CanarySplit.IsRequested(service.Spec));

    /// <param name="tasks">all tasks desired to run, in the order in which their slots would usually be removed</param>
    /// <param name="replicas">at least 1</param>
    public static HashSet<int> SlotsToRemove(Service service, IEnumerable<ServiceTask> tasks, int replicas)
    {
        // Every order below puts the slots to keep first. Ties prefer serving slots, then reverse the removal order.
        var slots = tasks.GroupBy(task => task.Slot).Reverse()
            .OrderByDescending(slot => slot.Any(task => task.Status.IsServing)).ToList();
        if (!CanarySplit.IsCanaryStage(service)) // promoted or rolling back: "new" is the revision that stays
            return SlotsBeyond(replicas, slots.OrderByDescending(ServesNew));
        if (service.UpdateStatus!.HasFailed) // the canaries have failed
            return SlotsBeyond(replicas, slots.OrderByDescending(ServesOld));

        // Keep one slot with an old task (the baseline), then the canaries. A traffic split needs both revisions,
        // so the baseline stays as an extra slot if the canaries fill all replicas.
        var baseline = slots.Where(slot => !slot.All(IsNew))
            .OrderByDescending(ServesOld).ThenByDescending(HasCanary).FirstOrDefault();
        var allowsExtra = CanarySplit.IsRequested(service.Spec) && !ExclusiveServices.IsOnePerSlot(service.Spec);
        var needsExtra = baseline is not null && !HasCanary(baseline) && slots.Count(HasCanary) >= replicas;
        var preferred = slots.OrderByDescending(slot => slot == baseline).ThenByDescending(HasCanary);
        return SlotsBeyond(needsExtra && allowsExtra ? replicas + 1 : replicas, preferred);

        bool IsNew(ServiceTask task) => task.Revision == service.TemplateRevision;

        bool HasCanary(IEnumerable<ServiceTask> slot) => slot.Any(IsNew);

        bool ServesNew(IEnumerable<ServiceTask> slot) => slot.Any(task => IsNew(task) && task.Status.IsServing);

        bool ServesOld(IEnumerable<ServiceTask> slot) => slot.Any(task => !IsNew(task) && task.Status.IsServing);
    }

    private static HashSet<int> SlotsBeyond(int count, IEnumerable<IGrouping<int, ServiceTask>> slots) =>
        [.. slots.Skip(count).Select(slot => slot.Key)];
}
