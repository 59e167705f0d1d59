using Orchestrator.Control.Safety;

namespace Orchestrator.Control.Volumes;

/// <summary>While a replica has no active copy of an image's volume, its tasks get new anonymous volumes. When a
/// restore, a reset or a recovery activates a copy, those tasks must be replaced. Pure.</summary>
internal static class KeptVolumeEvictions
{
    /// <summary>A task without a node is only written again, which rejects a concurrent placement that has not seen the
    /// copy.</summary>
    /// <param name="copy">is about to become active</param>
    public static IEnumerable<Change> For(StateSnapshot state, Volume copy, DateTimeOffset now)
    {
        if (copy.Owner is not { } owner || KeptVolumes.ServiceOf(state, copy) is not { } service
            || !KeptVolumes.Keeps(state, service.Spec, owner))
            return [];
        var permit = StopPermit.Unconditional(StopCause.OutdatedCopy, now);
        return from task in state.ActiveTasksOf(service.Id)
               where task.Slot == owner.Slot && (task.PinnedNode ?? copy.NodeId) == copy.NodeId
               where !task.Status.State.IsTerminal() && task.Eviction is not { IsGraceful: false }
               where task.NodeId is null || MayLack(task, copy, owner)
               select Change.Update(task.NodeId is null ? task : permit.Evict(task, ReasonFor(owner)));
    }

    public static string ReasonFor(ImageVolumeOwner owner) =>
        $"it does not have the current data of its replica in {owner.Path}";

    /// <summary>Only the status of a task that has started shows whether it has an anonymous volume.</summary>
    private static bool MayLack(ServiceTask task, Volume copy, ImageVolumeOwner owner) =>
        task.Status.Volumes.FirstOrDefault(one => one.Path == owner.Path && one.Container == owner.Container) is { } own
            ? own.EngineName != copy.EngineName
            : task.Status.State < TaskState.Running;
}
