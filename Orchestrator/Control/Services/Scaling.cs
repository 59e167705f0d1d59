using Orchestrator.Control.Nodes;
using Orchestrator.Control.Safety;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Services;

/// <summary>Matches the slots (replica numbers) to the replica count. New tasks get the lowest free slots.</summary>
internal static class Scaling
{
    /// <summary>Limits the transaction size. The next reconciliation creates the remaining tasks.</summary>
    public const int MaxNewTasks = 1000;

    public static void Apply(TaskPlan plan, Service service, UpdateProgress progress)
    {
        var replicas = (int)Math.Min(plan.State.ReplicasOf(service), int.MaxValue);
        if (plan.Active.Length == replicas && SlotCount(plan.Active) == replicas) // the common case: one task per slot
            return;
        StopDuplicates(plan, progress);
        if (SlotCount(plan.Active) == replicas) // as during an update, when some slots have two tasks
            return;
        var slots = plan.Active.GroupBy(task => task.Slot).ToDictionary(slot => slot.Key, slot => slot.ToArray());
        if (slots.Count < replicas)
            Grow(plan, progress.Revision.OfNewSlot(), [.. slots.Keys], Math.Min(replicas - slots.Count, MaxNewTasks));
        else if (plan.IsOrdered) // like a StatefulSet
            ShrinkInOrder(plan, slots, replicas);
        else if (NeedsContiguousSlots(plan, service))
            Shrink(plan, [.. slots.Keys.Order().Skip(replicas)]);
        else if (replicas > 0 && CanaryScaling.Applies(service)) // keeps both revisions
            Shrink(plan, CanaryScaling.SlotsToRemove(service, TasksToRemove(slots, slots.Count), replicas));
        else
            Shrink(plan, TasksToRemove(slots, slots.Count - replicas).Select(victim => victim.Slot).ToHashSet());
    }

    /// <summary>Whether a task of a removed slot is still stopping.</summary>
    public static bool IsRemoving(TaskPlan plan) => plan.Tasks.Any(
        task => task is { Desired: TaskState.Remove, Status.State: >= TaskState.Starting }
            && RollingUpdate.IsStopping(plan.State, task));

    /// <summary>Replicas with data or numbered host names, as in a database cluster, must keep slots 1 to N.</summary>
    private static bool NeedsContiguousSlots(TaskPlan plan, Service service) =>
        service.Spec.Template.Container.Hostname.Contains(".Task.Ordinal", StringComparison.Ordinal)
        || (StableHostnames.ApplyTo(service.Spec)
            && plan.State.DataOf(service).DataOf(service.Spec.Template.Container).Any())
        || (VolumeFailover.Of(plan.State, service.Id) != FailoverPolicy.Always
            && (KeptVolumes.Of(plan.State, service.Spec).Any() || service.Spec.Template.AllMounts().Any(
                mount => VolumeMounts.IsLocal(mount) || VolumeMounts.IsPerSlot(mount))));

    /// <summary>Removes slots one at a time, highest first. Slots that never started are removed at once.</summary>
    private static void ShrinkInOrder(TaskPlan plan, Dictionary<int, ServiceTask[]> slots, int replicas)
    {
        var surplus = slots.Keys.Order().Skip(replicas).ToLookup(slot => slots[slot].All(OrderedStart.AwaitsTurn));
        var (neverStarted, started) = (surplus[true], surplus[false]);
        Shrink(plan, [.. neverStarted, .. started.TakeLast(IsRemoving(plan) ? 0 : 1)]);
    }

    private static int SlotCount(ImmutableArray<ServiceTask> tasks) => tasks.DistinctBy(task => task.Slot).Count();

    /// <summary>Keeps at most two tasks per slot: one that is being replaced, and one other. Otherwise an update that
    /// supersedes an unfinished update could leave three.</summary>
    public static void StopDuplicates(TaskPlan plan, UpdateProgress progress)
    {
        foreach (var slot in plan.Active
            .GroupBy(task => (progress.SlotOf(task), progress.MustBeReplaced(task)))
            .Where(slot => slot.Count() > 1))
            KeepOne(plan, progress, slot);
    }

    /// <summary>
    /// Duplicates arise when a write with an unknown outcome is retried although it was committed, or when an update
    /// pauses while a slot has an old and a new task. The best task stays, and finished ones are kept as history.
    /// </summary>
    private static void KeepOne(TaskPlan plan, UpdateProgress progress, IEnumerable<ServiceTask> slot)
    {
        var best = slot
            .OrderByDescending(task => task.Status.State == task.TargetState) // Running, or Complete for a job
            .ThenByDescending(task => task.Status.State == TaskState.Running)
            .ThenByDescending(task => task.Status.IsServing)
            .ThenByDescending(progress.Revision.IsKnownGood) // has the spec from before an unfinished update
            .ThenByDescending(task => task.Revision)
            .ThenBy(task => task.Meta.CreatedAt)
            .ThenBy(task => task.Id.Value, StringComparer.Ordinal);
        foreach (var duplicate in best.Skip(1))
            if (duplicate.Status.State.IsTerminal())
                plan.MarkShutdown(duplicate);
            else
                plan.TryStop(duplicate, StopCause.Duplicate, TaskState.Remove);
    }

    private static void Grow(TaskPlan plan, ulong revision, int[] taken, int count)
    {
        var free = Enumerable.Range(1, taken.Length + count).Except(taken).Take(count);
        Replacement.FillSlots(plan, free.Select(slot => new TaskSlot(Run: 0, slot, Node: null)), revision);
    }

    /// <summary>Removes the slots with their history, which nothing else would delete.</summary>
    private static void Shrink(TaskPlan plan, HashSet<int> slots)
    {
        if (PrimaryAwaitingSwitchover(plan, slots) is { } primary)
            slots.Remove(primary.Slot);
        // Stop all tasks or none. Otherwise a gap in the slot numbers would remain if the service scaled up meanwhile.
        if (slots.Count > 0)
            plan.TryStop([.. plan.Tasks.Where(t => slots.Contains(t.Slot))], StopCause.ScaleDown, TaskState.Remove);
    }

    /// <summary>The database primary whose removal must wait, or null. When it stops, the database elects a new one. So
    /// the other removed replicas must end first, and a remaining replica must be ready to take over.</summary>
    private static ServiceTask? PrimaryAwaitingSwitchover(TaskPlan plan, HashSet<int> slots)
    {
        var primary = plan.Active.FirstOrDefault(task => slots.Contains(task.Slot) && task.Status.IsPrimary
            && Primaries.Of(plan.State, task.ServiceId)?.Id == task.Id);
        if (primary is null || plan.State.ReplicasOf(plan.State.Service(primary.ServiceId)!) == 0)
            return null;
        var hasReplacement = plan.Active.Any(task =>
            !slots.Contains(task.Slot) && task.Status.IsServing && !NodeEviction.IsNodeLost(plan.State, task));
        var areOthersBeingRemoved = slots.Count > 1 || IsRemoving(plan);
        return areOthersBeingRemoved || !hasReplacement ? primary : null;
    }

    /// <summary>
    /// Removes non-running slots first, then those on the nodes with the most replicas, then the highest numbers.
    /// This keeps the rest evenly spread. A primary goes last.
    /// </summary>
    private static IEnumerable<ServiceTask> TasksToRemove(Dictionary<int, ServiceTask[]> slots, int count)
    {
        // Numbers the running slots on each node, the primary first. A slot that is not running gets MaxValue.
        var rankOnNode = new Dictionary<int, int>();
        var ordered = slots.OrderByDescending(slot => HasPrimary(slot.Value)).ThenBy(slot => slot.Key);
        foreach (var onNode in ordered.GroupBy(slot => RunningOn(slot.Value)))
            foreach (var (rank, slot) in onNode.Index())
                rankOnNode[slot.Key] = onNode.Key is null ? int.MaxValue : rank;
        return slots
            .OrderByDescending(slot => rankOnNode[slot.Key])
            .ThenBy(slot => HasPrimary(slot.Value))
            .ThenByDescending(slot => slot.Key)
            .Take(count).SelectMany(slot => slot.Value);
    }

    private static bool HasPrimary(ServiceTask[] slot) => Array.Exists(slot, task => task.Status.IsPrimary);

    private static NodeId? RunningOn(ServiceTask[] slot) =>
        slot.FirstOrDefault(task => task.Status.State == TaskState.Running && task.NodeId is not null)?.NodeId;
}
