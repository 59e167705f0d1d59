using Orchestrator.Control.Traffic;

namespace Orchestrator.Control.Services;

/// <summary>Chooses the slots to remove while a service has canaries, so that both revisions keep serving.</summary>
internal static class CanaryScaling
{
    /// <summary>Includes a promotion and a rollback, which remove the extra slot of the canary stage.</summary>
    public static bool Applies(Service service) => CanarySplit.IsCanaryStage(service)
        || service.UpdateStatus is { State: UpdateState.RollbackStarted }
        || (service.UpdateStatus is { State: UpdateState.Updating } && CanarySplit.IsRequested(service.Spec));

    /// <param name="tasks">all tasks desired to run, in the order in which their slots would usually be removed</param>
    /// <param name="replicas">at least 1</param>
    public static HashSet<int> Surplus(Service service, IEnumerable<ServiceTask> tasks, int replicas)
    {
        // The slots to keep come first. Sorts are stable, so each later sort takes precedence over the earlier ones.
        var slots = tasks.GroupBy(task => task.Slot).Reverse()
            .OrderByDescending(slot => slot.Any(task => task.Status.IsServing)).ToList();
        if (!CanarySplit.IsCanaryStage(service))
            return SlotsBeyond(replicas, slots.OrderByDescending(ServesNew));
        if (service.UpdateStatus!.HasFailed)
            return SlotsBeyond(replicas, slots.OrderByDescending(ServesOld));

        var old = slots.Where(slot => !slot.All(IsNew))
            .OrderByDescending(ServesOld).ThenByDescending(HasCanary).FirstOrDefault();
        // Traffic splitting needs both revisions, so one extra old task stays if the canaries fill all replicas.
        var needsExtra = old is not null && !HasCanary(old) && slots.Count(HasCanary) >= replicas
            && CanarySplit.IsRequested(service.Spec) && !ExclusiveServices.IsOnePerSlot(service.Spec);
        return SlotsBeyond(
            needsExtra ? replicas + 1 : replicas,
            slots.OrderByDescending(slot => slot == old).ThenByDescending(HasCanary));

        bool IsNew(ServiceTask task) => task.Revision == service.TemplateRevision;

        bool HasCanary(IEnumerable<ServiceTask> slot) => slot.Any(IsNew);

        bool ServesNew(IEnumerable<ServiceTask> slot) => slot.Any(task => IsNew(task) && task.Status.IsServing);

        bool ServesOld(IEnumerable<ServiceTask> slot) => slot.Any(task => !IsNew(task) && task.Status.IsServing);
    }

    private static HashSet<int> SlotsBeyond(int count, IEnumerable<IGrouping<int, ServiceTask>> slots) =>
        [.. slots.Skip(count).Select(slot => slot.Key)];
}
