using Orchestrator.Control.Traffic;

namespace Orchestrator.Control.Services;

/// <summary>Chooses the slots (replicas) to remove when scaling down a canary update, keeping both revisions.</summary>
internal static class CanaryScaling
{
    /// <summary>Also true during promotion or rollback, which removes the old revision's extra slot.</summary>
    public static bool Applies(Service service) => CanarySplit.IsCanaryStage(service)
        || service.UpdateStatus is { State: UpdateState.RollbackStarted }
        || (service.UpdateStatus is { State: UpdateState.Updating } && CanarySplit.IsRequested(service.Spec));

    /// <param name="tasks">all tasks that should be running, in the usual scale-down order</param>
    /// <param name="replicas">at least 1</param>
    public static HashSet<int> SlotsToRemove(Service service, IEnumerable<ServiceTask> tasks, int replicas)
    {
        // Each sort below puts the slots to keep first. On a tie, ready slots win, then those usually removed last.
        var slots = tasks.GroupBy(task => task.Slot).Reverse()
            .OrderByDescending(slot => slot.Any(task => task.Status.IsServing)).ToList();
        if (!CanarySplit.IsCanaryStage(service)) // after promotion or rollback, the current template is the one to keep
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
