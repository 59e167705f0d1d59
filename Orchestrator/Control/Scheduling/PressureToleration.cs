using Orchestrator.Control.Scheduling.Explaining;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Options;

namespace Orchestrator.Control.Scheduling;

/// <summary>Keeps new tasks off a node that is under memory or disk pressure. The exception is a task that replaces one
/// of the node's own tasks, and fits on no other node.</summary>
/// <remarks>Without that exception, a single node or a database's node could not restart or update its tasks. Each
/// group of identical pending tasks has its own instance of this class, as <c>group.Pressure</c>.</remarks>
internal sealed class PressureToleration(StateSnapshot state, CandidateTable table)
{
    /// <summary>Limits the search for a predecessor: a pending replacement may itself have been replaced.</summary>
    private const int MaxPredecessors = 8;

    /// <summary>By node ID: the service's placed tasks, plus the replacements that only this node can run.</summary>
    private Dictionary<string, int>? _maxTasks;

    public static NodeFilter Disk { get; } = new(
        "disk", FilterScope.Group,
        static (group, candidate) => !candidate.IsDiskFull || group.Pressure?.Admits(group, candidate) == true,
        static (_, count) => $"disk full on {NodeFilters.Nodes(count)}")
    {
        RequeueOn = RequeueEvents.NodeLabels | RequeueEvents.TaskPlaced,
        Detail = static (_, candidate) => RejectionDetails.DiskFull(candidate),
    };

    public static NodeFilter Memory { get; } = new(
        "memory pressure", FilterScope.Group,
        static (group, candidate) =>
            !candidate.IsUnderMemoryPressure || group.Pressure?.Admits(group, candidate) == true,
        static (_, count) => $"memory pressure on {NodeFilters.Nodes(count)}")
    {
        RequeueOn = RequeueEvents.NodeLabels | RequeueEvents.TaskPlaced, // a placement may fill the last other node
        Detail = static (_, candidate) => new RejectionDetail(
            $"the node is under memory pressure: {MemoryPressure.Of(candidate.Node)}",
            "free memory on the node, or lower its --min-free-memory"),
    };

    private bool Admits(TaskGroupContext group, Candidate candidate) =>
        group.TasksOn(candidate) < (_maxTasks ??= MaxTasksByNode(group)).GetValueOrDefault(candidate.Node.Key);

    private Dictionary<string, int> MaxTasksByNode(TaskGroupContext group)
    {
        var limits = new Dictionary<string, int>(StringComparer.Ordinal);
        bool? fitsOtherNode = null;
        foreach (var task in state.TasksOf(group.Request.Service).Values.Where(state.IsUnscheduled))
            if (task is { Run: > 0 } or { Restart: null, PinnedNode: null } && OnlyNodeOf(task) is { } only
                && table.Find(only.Value) is { IsUnderMemoryPressure: false })
                limits[only.Value] = limits.GetValueOrDefault(only.Value) + 1;
            else if (task.Restart is null && StartsRepeatedly(group) && !(fitsOtherNode ??= FitsOtherNode(group)))
                AdmitToFullDisks(limits);
            else if (PlacedPredecessorOf(task) is { NodeId: { } node } old && MayReturn(task, old, node)
                && (IsPinned(task, node, group) || !(fitsOtherNode ??= FitsOtherNode(group))))
                limits[node.Value] = limits.GetValueOrDefault(node.Value) + 1;
        foreach (var (node, count) in state.TaskCountsByNode(group.Request.Service))
            if (limits.TryGetValue(node, out var replacements))
                limits[node] = replacements + count;
        return limits;
    }

    /// <summary>The tasks of a cron job, or of a service that scales to zero, have no predecessor.</summary>
    private static bool StartsRepeatedly(TaskGroupContext group) =>
        ServiceOptions.Schedule.IsSet(group.Request.Spec) || ActivationOptions.ScalesToZero(group.Request.Spec);

    private void AdmitToFullDisks(Dictionary<string, int> limits)
    {
        foreach (var candidate in table.All)
            if (candidate is { IsDiskFull: true, IsUnderMemoryPressure: false })
                limits[candidate.Node.Key] = limits.GetValueOrDefault(candidate.Node.Key) + 1;
    }

    /// <summary>For a task without a predecessor, such as a cleanup job, or a database that was scaled to 0.</summary>
    private NodeId? OnlyNodeOf(ServiceTask task) => task.PinnedNode ?? VolumeMounts.Of(state, task)
        .SelectMany(mount => CurrentCopies.Of(state, mount.Name)).FirstOrDefault(copy => copy.IsBound)?.NodeId;

    /// <summary>An evicted task must leave its node, unless only a drain has separated it from its data.</summary>
    private bool MayReturn(ServiceTask task, ServiceTask old, NodeId node) => old.Eviction is null
        || (old.Eviction.IsDrain && LocalData.KindOn(state, task, node) == LocalDataKind.Pinned);

    private ServiceTask? PlacedPredecessorOf(ServiceTask? task)
    {
        for (var step = 0; step < MaxPredecessors && task is { NodeId: null }; step++)
            task = task.Restart is { } restart ? state.Task(restart.Replaces) : null;
        return task;
    }

    private bool IsPinned(ServiceTask task, NodeId node, TaskGroupContext group) =>
        task.PinnedNode is not null || !group.Request.Dependencies.IsEmpty
        || LocalData.KindOn(state, task, node) == LocalDataKind.Pinned;

    private bool FitsOtherNode(TaskGroupContext group)
    {
        foreach (var candidate in table.All)
            if (candidate is { IsUnderMemoryPressure: false, IsDiskFull: false }
                && NodeFilters.Static.PassAll(group, candidate) // static filters read only the node's own properties
                && NodeFilters.Capacity.PassAll(group, candidate) && NodeFilters.Group.PassAll(group, candidate))
                return true;
        return false;
    }
}
