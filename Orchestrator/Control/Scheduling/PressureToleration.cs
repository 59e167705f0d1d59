using Orchestrator.Control.Scheduling.Explaining;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Options;

namespace Orchestrator.Control.Scheduling;

/// <summary>Keeps new tasks off a node that is under memory or disk pressure, unless they fit on no other node. Memory
/// pressure then admits replacements of the node's own tasks. A full disk admits any replacement, and jobs.</summary>
/// <remarks>Without these exceptions, a single node or a database's node could not restart or update its tasks. Each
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
        bool? hasChoice = null;
        var forAnyFullDisk = 0;
        foreach (var task in state.TasksOf(group.Request.Service).Values.Where(state.IsUnscheduled))
        {
            var old = PlacedPredecessorOf(task);
            var home = old?.NodeId is { } node && MayReturn(task, old, node) ? table.Find(node.Value) : null;
            if (home is not null && IsPinned(task, home.Node.Id))
                Admit(limits, home, 1);
            else if ((old is not null || RunsWithoutPredecessor(group)) && !(hasChoice ??= HasChoice(group)))
            {
                forAnyFullDisk++;
                if (home is { IsUnderMemoryPressure: true })
                    Admit(limits, home, 1);
            }
            else if (OnlyNodeOf(task) is { } only && table.Find(only.Value) is { IsUnderMemoryPressure: false } pinned)
                Admit(limits, pinned, 1);
        }
        foreach (var candidate in table.All)
            if (forAnyFullDisk > 0 && candidate is { IsDiskFull: true, IsUnderMemoryPressure: false })
                Admit(limits, candidate, forAnyFullDisk);
        foreach (var (node, count) in state.TaskCountsByNode(group.Request.Service))
            if (limits.TryGetValue(node, out var replacements))
                limits[node] = replacements + count;
        return limits;
    }

    /// <summary>The tasks of a job, or of a service that scales to zero, replace no running task.</summary>
    private static bool RunsWithoutPredecessor(TaskGroupContext group) =>
        group.Request.Spec.Mode.IsJob || ActivationOptions.ScalesToZero(group.Request.Spec);

    private static void Admit(Dictionary<string, int> limits, Candidate candidate, int tasks) =>
        limits[candidate.Node.Key] = limits.GetValueOrDefault(candidate.Node.Key) + tasks;

    /// <summary>For a task without a predecessor, such as a cleanup job, or a database that was scaled to 0.</summary>
    private NodeId? OnlyNodeOf(ServiceTask task) => task.PinnedNode ?? VolumeMounts.Of(state, task)
        .SelectMany(mount => CurrentCopies.Of(state, mount.Name)).FirstOrDefault(copy => copy.IsBound)?.NodeId;

    /// <summary>An evicted task must leave its node, unless it only follows the task whose network or volumes it
    /// shares, or only a drain has separated it from its data.</summary>
    private bool MayReturn(ServiceTask task, ServiceTask old, NodeId node) => old.Eviction is null
        || !Dependencies.Of(state.SpecOf(task)).IsEmpty
        || (old.Eviction.IsDrain && LocalData.KindOn(state, task, node) == LocalDataKind.Pinned);

    private ServiceTask? PlacedPredecessorOf(ServiceTask? task)
    {
        for (var step = 0; step < MaxPredecessors && task is { NodeId: null }; step++)
            task = task.Restart is { } restart ? state.Task(restart.Replaces) : null;
        return task;
    }

    private bool IsPinned(ServiceTask task, NodeId node) =>
        task.PinnedNode is not null || LocalData.KindOn(state, task, node) == LocalDataKind.Pinned;

    /// <summary>A task that shares another's network or volumes must run wherever that one runs.</summary>
    private bool HasChoice(TaskGroupContext group) => group.Request.Dependencies.IsEmpty && FitsOtherNode(group);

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
