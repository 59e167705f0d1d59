using Orchestrator.Control.Safety;
using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Scheduling.Preemption;
using Orchestrator.Control.Services;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Nodes;

internal sealed record TaskToEvict(ServiceTask Task, StopCause Cause, string Reason);

/// <summary>
/// Finds the tasks to evict after a node change: those with an unmet constraint or a lost generic resource, such as
/// a GPU. While the node is still over capacity, adds tasks that use the exceeded resource, lowest priority
/// first, then youngest first. Pure.
/// </summary>
public static class TasksToEvict
{
    /// <summary>Omits running non-job tasks with unmet constraints: a rolling update moves them gradually.</summary>
    internal static ImmutableArray<TaskToEvict> Find(StateSnapshot state, Node node)
    {
        if (!IsInfoReliable(node))
            return [];
        var remaining = new List<PlacedTask>();
        var toEvict = ImmutableArray.CreateBuilder<TaskToEvict>();
        foreach (var task in state.TasksOn(node.Id).Values)
        {
            if (!task.Status.State.HoldsResources() || PlacedTask.Of(state, task) is not { IsStopping: false } placed)
                continue;
            if (UnmetConstraint(state, task, node) is { } unmet)
            {
                if (task.IsOfJob() || task.Status.State != TaskState.Running)
                    toEvict.Add(new TaskToEvict(task, StopCause.Constraints, unmet));
            }
            else if (LostResource(task, node) is { } lost)
                toEvict.Add(new TaskToEvict(task, StopCause.Capacity, lost));
            else
                remaining.Add(placed);
        }
        remaining.Sort(PlacedTask.Compare);
        toEvict.AddRange(OverCapacity(state, remaining, node));
        return toEvict.ToImmutable();
    }

    /// <returns>why the task's node no longer meets its constraints; null if it does, or if that is unknown</returns>
    public static string? UnmetConstraint(StateSnapshot state, ServiceTask task) =>
        state.Node(task.NodeId) is { } node && IsInfoReliable(node) ? UnmetConstraint(state, task, node) : null;

    /// <summary>For a task with an unmet constraint: whether a replacement could run elsewhere.</summary>
    public static bool HasOtherNode(StateSnapshot state, ServiceTask task)
    {
        var spec = UpToDate.PlacementOf(state, task);
        if (task.PinnedNode is not null)
            return GlobalTasks.HasEligibleNode(state, task.ServiceId, spec);
        return !VolumeFailover.IsPinnedByData(state, task)
            && state.Nodes.Values.Any(node => node.IsSchedulable && NodeEligibility.RejectionOf(node, spec) is null);
    }

    /// <summary>For a task with an unmet constraint: it keeps running if no other node could take it, and either it has
    /// a disruption budget, or it has local data and no user caused the mismatch, as with a new host name.</summary>
    public static bool IsKept(StateSnapshot state, ServiceTask task) => !HasOtherNode(state, task)
        && (DisruptionCheck.HasBudget(state, task)
            || (VolumeFailover.IsPinnedByData(state, task) && HasOnlyHostChanged(state, task)));

    private static bool HasOnlyHostChanged(StateSnapshot state, ServiceTask task) =>
        state.Node(task.NodeId!.Value) is { } node && ParsedConstraints.Of(UpToDate.PlacementOf(state, task)).Hard
            .All(constraint => constraint is null || constraint.IsReportedByHost || constraint.Matches(node));

    /// <summary>If a node or its engine is unreachable, its reported labels and resources may be incomplete.</summary>
    private static bool IsInfoReliable(Node node) => node.IsReady && node.Description
        is { RuntimeError.Length: 0, Resources: { NanoCpus: > 0, MemoryBytes: > 0 } };

    private static string? UnmetConstraint(StateSnapshot state, ServiceTask task, Node node)
    {
        // Comparing two revisions is costly, and matters only if the service's current spec excludes the node.
        var isExcluded = state.Service(task.ServiceId) is { } service && service.TemplateRevision != task.Revision
            && !NodeEligibility.MeetsConstraints(node, service.Spec);
        var spec = isExcluded ? UpToDate.PlacementOf(state, task) : state.SpecOf(task);
        foreach (var constraint in ParsedConstraints.Of(spec).Hard)
            // MayStay: the service's newer spec allows this node, and is otherwise equivalent to the task's spec.
            if (constraint?.Matches(node) == false && !UpToDate.MayStay(state, task, node))
                return $"node {node.Description.Hostname} no longer satisfies {constraint.Text}";
        return null;
    }

    private static string? LostResource(ServiceTask task, Node node)
    {
        var lost = task.Allocation?.Generic.FirstOrDefault( // Unit is a device ID; it is empty for a counted resource
            resource => resource.Unit.Length > 0 && !node.Description.Resources.Generic.Contains(resource));
        return lost is null ? null : $"node {node.Description.Hostname} no longer has {lost.Kind}={lost.Unit}";
    }

    /// <param name="remaining">the tasks that hold resources on the node, in eviction order</param>
    private static IEnumerable<TaskToEvict> OverCapacity(StateSnapshot state, List<PlacedTask> remaining, Node node)
    {
        var allocated = remaining.Aggregate(
            NodeAllocation.None, (sum, placed) => sum.WithTask(placed.Spec, placed.Record, +1));
        var capacity = Capacities.Of(node.Description, state.Overcommit);
        if (ExceededResource(allocated, capacity, node) is not null) // a task that its data pins could start nowhere
            remaining.RemoveAll(placed => placed.Record.Status.State == TaskState.Running
                && VolumeFailover.IsPinnedByData(state, placed.Record));
        var victims = new List<PlacedTask>();
        while (FirstUserOfExceededResource() is { } victim)
        {
            remaining.Remove(victim);
            victims.Add(victim);
            allocated = victim.SubtractFrom(allocated);
        }
        // An earlier victim can stay if a later, larger one frees enough.
        for (var at = victims.Count - 2; at >= 0; at--)
        {
            var restored = allocated.WithTask(victims[at].Spec, victims[at].Record, +1);
            if (ExceededResource(restored, capacity, node) is not null)
                continue;
            allocated = restored;
            victims.RemoveAt(at);
        }
        return victims.Select(placed => new TaskToEvict(
            placed.Record, StopCause.Capacity,
            $"node {node.Description.Hostname} no longer has enough capacity for its tasks"));

        PlacedTask? FirstUserOfExceededResource() => ExceededResource(allocated, capacity, node) is { } amountOf
            ? remaining.Find(placed => amountOf(placed.SubtractFrom(allocated)) < amountOf(allocated))
            : null;
    }

    /// <summary>Returns a selector for the first resource that is over capacity; null if there is none.</summary>
    private static Func<NodeAllocation, long>? ExceededResource(
        NodeAllocation allocated, NodeResources capacity, Node node)
    {
        if (allocated.NanoCpus > capacity.NanoCpus)
            return use => use.NanoCpus;
        if (allocated.MemoryBytes > capacity.MemoryBytes)
            return use => use.MemoryBytes;
        if (allocated.Tasks > Candidate.EvictionLimitOf(node))
            return use => use.Tasks;
        foreach (var (kind, used) in allocated.Generic)
            if (used > NodeAllocator.TotalOf(kind, capacity))
                return use => use.Generic.GetValueOrDefault(kind);
        return null;
    }
}
