using Orchestrator.Control.Scheduling.Explaining;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Scheduling;

/// <summary>Keeps new tasks off a node that is under memory or disk pressure. <see cref="ToleranceOf"/> lists the
/// exceptions, which let a single node or a database's node still restart and update its tasks.</summary>
/// <remarks>A filter tests a group of identical tasks, not one task. The exceptions are therefore summed up as a limit
/// on the service's tasks per node: if a node has 2 of them, and 1 pending task tolerates the node, its limit is 3.
/// Each group has its own instance of this class, as <c>group.Pressure</c>.</remarks>
internal sealed class PressureToleration(StateSnapshot state, CandidateTable table)
{
    /// <summary>Limits the search for a predecessor: a pending replacement may itself have been replaced.</summary>
    private const int MaxPredecessors = 8;

    private Dictionary<string, int>? _maxTasksByNode;
    private bool? _hasHealthyAlternative;

    public static NodeFilter Disk { get; } = NodeFilter.Of(
        "disk", FilterScope.Group,
        static (group, candidate) => !candidate.IsDiskFull || group.Pressure?.Admits(group, candidate) == true,
        "disk full on", RequeueEvents.NodeLabels | RequeueEvents.TaskPlaced,
        static (_, candidate) => RejectionDetails.DiskFull(candidate));

    public static NodeFilter Memory { get; } = NodeFilter.Of(
        "memory pressure", FilterScope.Group,
        static (group, candidate) =>
            !candidate.IsUnderMemoryPressure || group.Pressure?.Admits(group, candidate) == true,
        "memory pressure on",
        RequeueEvents.NodeLabels | RequeueEvents.TaskPlaced, // a placement may fill the last other node
        static (_, candidate) => new RejectionDetail(
            $"the node is under memory pressure: {MemoryPressure.Of(candidate.Node)}",
            "free memory on the node, or lower its --min-free-memory"));

    private bool Admits(TaskGroupContext group, Candidate candidate)
    {
        _maxTasksByNode ??= MaxTasksByNode(group);
        return group.TasksOn(candidate) < _maxTasksByNode.GetValueOrDefault(candidate.Node.Key);
    }

    /// <summary>By node ID: the pending tasks that tolerate the node, plus the service's tasks there.</summary>
    private Dictionary<string, int> MaxTasksByNode(TaskGroupContext group)
    {
        var tolerances = state.TasksOf(group.Request.Service).Values.Where(state.IsUnscheduled)
            .Select(task => ToleranceOf(task, group)).ToArray();
        var limits = tolerances.Select(tolerance => tolerance.Node).OfType<Candidate>()
            .CountBy(candidate => candidate.Node.Key).ToDictionary();
        var tasksForAnyFullDisk = tolerances.Count(tolerance => tolerance.AnyFullDisk);
        var tasksForAnyNode = tolerances.Count(tolerance => tolerance.AnyMemoryPressure);
        foreach (var candidate in table.All.Where(candidate => candidate.IsDiskFull || candidate.IsUnderMemoryPressure))
        {
            var tasks = candidate.IsUnderMemoryPressure ? tasksForAnyNode : tasksForAnyFullDisk;
            if (tasks > 0)
                limits.Entry(candidate.Node.Key) += tasks;
        }
        foreach (var (node, placedTasks) in state.TaskCountsByNode(group.Request.Service))
            if (limits.TryGetValue(node, out var pendingTasks))
                limits[node] = pendingTasks + placedTasks;
        return limits;
    }

    private Tolerance ToleranceOf(ServiceTask task, TaskGroupContext group)
    {
        var predecessor = PlacedPredecessorOf(task);
        var previousNode = predecessor is not null && MayReturn(task, predecessor)
            ? table.Find(predecessor.NodeId)
            : null;

        // 1. A replacement that is tied to its previous node returns there under any pressure.
        if (previousNode is not null && IsTiedTo(previousNode.Node.Id, task))
            return new(previousNode, AnyFullDisk: false);

        // 2. A job runs under any pressure if it has no choice. It may be the cleanup, or the migration of a fix.
        var spec = group.Request.Spec;
        var requiredNode = table.Find(task.PinnedNode ?? NodeOfBoundVolume(task));
        var isRunnableJob = spec.Mode.IsJob && !MemoryPressure.HasEvicted(predecessor);
        if (isRunnableJob && !HasHealthyAlternative(group))
            return new(Node: null, AnyFullDisk: true, AnyMemoryPressure: true);
        if (isRunnableJob)
            return new(requiredNode, AnyFullDisk: false);

        // 3. As a last resort, a replacement may use any node with only a full disk. It may also use its previous node
        // under memory pressure. A service that scales to zero starts without a predecessor, but may use a full disk.
        var mayUseLastResort = predecessor is not null || ActivationOptions.ScalesToZero(spec);
        if (mayUseLastResort && !HasHealthyAlternative(group))
            return new(previousNode is { IsUnderMemoryPressure: true } ? previousNode : null, AnyFullDisk: true);

        // 4. A task that only one node can run tolerates a full disk there, but not memory pressure. An example is a
        // database that was scaled to 0: its volume is bound, which means that all its tasks run on one node.
        return new(requiredNode is { IsUnderMemoryPressure: false } ? requiredNode : null, AnyFullDisk: false);
    }

    private ServiceTask? PlacedPredecessorOf(ServiceTask? task)
    {
        for (var step = 0; step < MaxPredecessors && task is { NodeId: null }; step++)
            task = state.ReplacedTaskOf(task);
        return task;
    }

    /// <summary>The replacement of an evicted task must leave the node, with two exceptions. A task that shares another
    /// task's network or volumes must run wherever that task runs. And a task that a drain has evicted may return to
    /// its local data.</summary>
    private bool MayReturn(ServiceTask task, ServiceTask predecessor)
    {
        if (predecessor.Eviction is not { } eviction || !Dependencies.Of(state.SpecOf(task)).IsEmpty)
            return true;
        return eviction.IsDrain && LocalData.IsOn(state, task, predecessor.NodeId);
    }

    /// <summary>The task belongs to a global service, or has local data on the node.</summary>
    private bool IsTiedTo(NodeId node, ServiceTask task) =>
        task.PinnedNode is not null || LocalData.IsOn(state, task, node);

    private NodeId? NodeOfBoundVolume(ServiceTask task) => VolumeMounts.Of(state, task)
        .SelectMany(mount => CurrentCopies.Of(state, mount.Name)).FirstOrDefault(copy => copy.IsBound)?.NodeId;

    /// <summary>Whether the tasks fit on a node without pressure. Tasks that share another task's network or volumes
    /// have no such choice, because they must run wherever that task runs.</summary>
    private bool HasHealthyAlternative(TaskGroupContext group) =>
        _hasHealthyAlternative ??= group.Request.Dependencies.IsEmpty && table.All.Any(candidate =>
            candidate is { IsUnderMemoryPressure: false, IsDiskFull: false }
            && NodeFilters.Static.PassAll(group, candidate) && NodeFilters.Fits(group, candidate));

    /// <summary>The nodes under pressure that one pending task may use.</summary>
    /// <param name="Node">one such node, or null</param>
    /// <param name="AnyFullDisk">also every node that has a full disk, but no memory pressure</param>
    /// <param name="AnyMemoryPressure">also every node under memory pressure</param>
    private readonly record struct Tolerance(Candidate? Node, bool AnyFullDisk, bool AnyMemoryPressure = false);
}
