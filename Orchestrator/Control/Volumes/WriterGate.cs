using Orchestrator.Control.Jobs;
using Orchestrator.Control.Nodes;
using Orchestrator.Core.Templating;

namespace Orchestrator.Control.Volumes;

/// <summary>Delays a task's start while a predecessor may still write to its sources (volumes or host paths).</summary>
/// <remarks>An earlier task of the same slot (replica) is always a predecessor. These tasks are predecessors only if
/// they write to an overlapping source, and are called the other writers:
/// - The service's tasks in slots that were removed.
/// - The tasks of removed services.
/// - The tasks of an <c>exec --new</c> job that needs the data to itself.
/// - For such a job with a detached command, the tasks of all other services.
/// A task that holds a conflicting single-writer claim is also a predecessor, whatever its service.</remarks>
public sealed class WriterGate
{
    private readonly StateSnapshot _state;
    private readonly ClaimTable _claims;
    private readonly ILookup<TaskSlot, ServiceTask> _mayRunBySlot; // may include the task that is being checked
    private readonly ILookup<string, ServiceTask> _otherWriters; // by source
    private readonly HashSet<string> _sourcesInUse; // by the service's running tasks; only needed with other writers

    /// <param name="tasks">all tasks of one service</param>
    public WriterGate(StateSnapshot state, ImmutableArray<ServiceTask> tasks)
    {
        _state = state;
        _claims = new(state, tasks);
        _mayRunBySlot = tasks.Where(MayRun).ToLookup(task => task.SlotKey);
        var active = tasks.Where(task => task.IsDesiredToRun()).ToArray();
        _otherWriters = OtherWriters(state, tasks, active)
            .SelectMany(task => SourcesOf(state, task), (task, source) => (task, source))
            .ToLookup(pair => pair.source, pair => pair.task, StringComparer.Ordinal);
        var running = active.Where(task => task.Status.State == TaskState.Running);
        _sourcesInUse = _otherWriters.Count == 0 ? [] : [.. running.SelectMany(task => SourcesOf(state, task))];
    }

    /// <param name="ignored">a predecessor that does not count, because the task's node waits for it to stop</param>
    public bool Blocks(ServiceTask task, ServiceTask? ignored = null)
    {
        var mayHavePredecessor = _mayRunBySlot.Contains(task.SlotKey) || _otherWriters.Count > 0;
        if (!mayHavePredecessor && !_claims.MayBeContested(task))
            return false;
        // The permission to start cannot be revoked, so the check must be final. It is final only once the task is
        // Ready (prepared, but not started) on a live node. Before that, the task's node and sources may change, and a
        // lost predecessor may return.
        var isUnprepared = task.Status.State < TaskState.Ready || NodeEviction.IsNodeLost(_state, task);
        return isUnprepared || PredecessorOf(task, ignored) is not null;
    }

    /// <inheritdoc cref="ClaimTable.Grant"/>
    public IEnumerable<ServiceTask> Grant(ServiceTask task) => _claims.Grant(task);

    /// <summary>The tasks that may write to the mount's source, which must not contain a template.</summary>
    public static IEnumerable<ServiceTask> WritersOf(StateSnapshot state, string ns, Mount mount)
    {
        var source = SourceOf(ns, mount);
        return state.Tasks.Values.Where(task => MayRun(task) && state.HasMounts(state.SpecOf(task))
            && SourcesOf(state, task).Any(other => MountSources.Overlap(source, other)));
    }

    /// <summary>Whether the task has a claim on the source of another container's mount.</summary>
    public static bool Claims(StateSnapshot state, ServiceTask task, string ns, Mount mount)
    {
        var claimed = WriterClaims.Of(state, task)
            .SelectMany(claim => SingleWriter.MountsOf(state.SpecOf(task).Template, claim));
        return SourcesOf(state, task, claimed).Any(source => MountSources.Overlap(SourceOf(ns, mount), source));
    }

    /// <returns>a predecessor that may still write; null if there is none</returns>
    /// <remarks>A task on a down or removed node is assumed to have ended. The exceptions are the tasks of exclusive
    /// services, of StatefulSets and of databases on shared storage, which must never run twice.</remarks>
    public ServiceTask? PredecessorOf(ServiceTask task, ServiceTask? ignored = null) => _mayRunBySlot[task.SlotKey]
        .Where(old => old.Id != task.Id && old.Id != ignored?.Id).Concat(ConflictingWriters(task))
        .Concat(_claims.HoldersAgainst(task))
        .FirstOrDefault(old => !NodeEviction.IsNodeLost(_state, old) || NodeEviction.MayStillRun(_state, old));

    private IEnumerable<ServiceTask> ConflictingWriters(ServiceTask task)
    {
        foreach (var source in SourcesOf(_state, task))
            foreach (var writers in _otherWriters.Where(group => MountSources.Overlap(source, group.Key)))
            {
                var serviceAlreadyWrites = _sourcesInUse.Contains(source) || _sourcesInUse.Contains(writers.Key);
                foreach (var old in writers.Where(old => MustWait(task, old, source, serviceAlreadyWrites)))
                    yield return old;
            }
    }

    /// <param name="serviceAlreadyWrites">running tasks of the task's service write to the source</param>
    private bool MustWait(ServiceTask task, ServiceTask old, string source, bool serviceAlreadyWrites)
    {
        var isOtherService = old.ServiceId != task.ServiceId;
        if (isOtherService && (old.NodeId ?? old.PinnedNode) == task.NodeId)
            return true; // another service's writer on the same node always blocks the task
        // The service already shares the source with the old writer. If the old writer's Docker engine hangs, it never
        // reports a stop, so waiting for it would block the service's new tasks on all nodes.
        if (serviceAlreadyWrites)
            return false;
        // Only the tasks of global services have a PinnedNode. Such a service has a separate writer on each node.
        // But one that changes nodes may be the only writer to shared storage. Only a local volume has a record.
        var areSeparateWriters = old.PinnedNode is not null && task.PinnedNode is not null
            && (isOtherService || _state.CopiesOn(source, task.PinnedNode).Any(copy => copy.IsActive));
        return !areSeparateWriters;
    }

    /// <summary>The task runs or is allowed to start. A removed service's pending task may still start.</summary>
    public static bool MayRun(ServiceTask task) => task.MayStart && !task.Status.State.IsTerminal();

    /// <summary>The possible predecessors that do not belong to one of the service's active slots.</summary>
    private static IEnumerable<ServiceTask> OtherWriters(
        StateSnapshot state, ImmutableArray<ServiceTask> tasks, ServiceTask[] active)
    {
        var slots = active.Select(task => task.SlotKey).ToHashSet();
        return tasks.Where(task => !slots.Contains(task.SlotKey))
            .Concat(TasksOfRemovedServices(state.AllNamespaces)) // all namespaces share the host's paths
            .Concat(tasks.IsEmpty ? [] : TasksOfExclusiveOneOffs(state, tasks[0].ServiceId))
            .Concat(tasks.IsEmpty ? [] : RivalsOfDetachedCommand(state, tasks[0]))
            .Where(MayRun);
    }

    private static IEnumerable<ServiceTask> TasksOfRemovedServices(StateSnapshot state) =>
        state.ByService.Count == state.Services.Count // fast path: no removed service is left in the task index
            ? []
            : state.ServicesWithHistory.Where(id => !state.Services.ContainsKey(id))
                .SelectMany(id => state.TasksOf(new ServiceId(id)).Values);

    private static IEnumerable<ServiceTask> TasksOfExclusiveOneOffs(StateSnapshot state, ServiceId service) =>
        from job in FeatureIndex.OneOffs(state)
        where job.Spec.Labels.ContainsKey(OneOffLabels.Exclusive) && job.Id != service
            && job.Namespace == state.Service(service)?.Namespace
        from task in state.TasksOf(job.Id).Values
        select task;

    /// <summary>The leader may have started another writer between the planning of the job and its creation.</summary>
    private static IEnumerable<ServiceTask> RivalsOfDetachedCommand(StateSnapshot state, ServiceTask own) =>
        state.SpecOf(own) is var spec && DetachedJobs.IsDetached(spec)
        && spec.Labels.ContainsKey(OneOffLabels.Exclusive)
            ? state.Tasks.Values.Where(task => task.ServiceId != own.ServiceId)
            : [];

    internal static string SourceOf(string ns, Mount mount) =>
        MountPaths.HostPathOf(mount) ?? EngineNames.Of(ns, mount.Source);

    private static IEnumerable<string> SourcesOf(StateSnapshot state, ServiceTask task) =>
        SourcesOf(state, task, WritableMounts.Of(state.SpecOf(task).Template))
            .Concat(KeptVolumes.Of(state, task).Select(copy => copy.Name));

    /// <summary>A volume that binds a directory has two sources: its name in the engine, and the path.</summary>
    private static IEnumerable<string> SourcesOf(StateSnapshot state, ServiceTask task, IEnumerable<Mount> mounts)
    {
        var spec = state.SpecOf(task);
        foreach (var mount in mounts)
        {
            var source = MountSources.Normalize(Expand(state, mount.Source, task));
            // A system directory is mounted for access to the host, so the final dot keeps it from enclosing others.
            if (state.DataOf(task).Find(mount) is { Content: MountContent.System })
                source += "/.";
            yield return mount.Type == MountType.Volume ? EngineNames.Of(spec.Namespace, source) : source;
            if (VolumeDrivers.BindPathOf(mount.Volume?.Driver) is { } path)
                yield return MountSources.Normalize(Expand(state, path, task));
        }
    }

    internal static string Expand(StateSnapshot state, string source, ServiceTask task)
    {
        if (!source.Contains("{{", StringComparison.Ordinal) || state.Node(task.NodeId) is not { } node)
            return source;
        return VolumeMounts.TryExpand(source, TemplateContext.Of(task, state.SpecOf(task), node)) ?? source;
    }
}
