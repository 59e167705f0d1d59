using Orchestrator.Control.Services;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Scheduling.Sharing;

/// <summary>Resolves dependencies like Docker's <c>--network container:</c> and <c>--volumes-from</c>. A dependent task
/// uses the network or volumes of a source task on the same node.</summary>
public static class SharedTasks
{
    /// <summary>Finds the source tasks that new tasks may use, also those placed in this scheduling cycle.</summary>
    internal static GroupDependencies Of(
        SchedulingRequest request, StateSnapshot state, CandidateTable nodes, CyclePlacements placed)
    {
        if (request.Dependencies.IsEmpty)
            return GroupDependencies.None;
        var existingDependents = state.TasksOf(request.Service).Values
            .Where(task => task.Revision == request.Revision && task.Eviction is null && IsActive(task)).ToArray();
        return new GroupDependencies(request.Dependencies.Select(SourceTasksOf), existingDependents);

        SourceTasks SourceTasksOf(Dependency dependency)
        {
            if (state.In(request.Spec.Namespace).ResolveService(dependency.Service) is not { } service)
                return new SourceTasks(dependency, null);
            return new SourceTasks(dependency, service)
            {
                MaxDependents = MaxDependents(service),
                HasUnassigned =
                    state.TasksOf(service.Id).Values.Count(state.IsUnscheduled) > placed.Of(service.Id).Count(),
                ByNode = UsableTasksByNode(service.Id, dependency, state, nodes, placed),
            };
        }

        // The limit of dependent tasks per source task, which spreads them evenly over the sources. The task that is
        // being placed counts even beyond the replica count, because the explain API simulates an additional task.
        int MaxDependents(Service source)
        {
            var replicas = state.Service(request.Service) is { } dependent ? state.ReplicasOf(dependent) : 1;
            var dependents = Math.Max(replicas, (ulong)existingDependents.Length + 1);
            return (int)Math.Ceiling(dependents / Math.Max(1.0, state.ReplicasOf(source)));
        }
    }

    /// <summary>The existing services whose network or volumes the service's tasks share.</summary>
    public static IEnumerable<ServiceId> SourcesOf(Service service, StateSnapshot state) =>
        Dependencies.Of(service.Spec)
            .Select(dependency => state.In(service.Namespace).ResolveService(dependency.Service)?.Id)
            .OfType<ServiceId>();

    public static IReadOnlySet<ServiceId> WithDependencies(
        IEnumerable<Dependency> dependencies, IEnumerable<ServiceId> services, StateSnapshot state)
    {
        var all = new HashSet<ServiceId>();
        var pending = new Stack<ServiceId>(services.Concat(IdsOf(dependencies)));
        while (pending.TryPop(out var next))
            if (all.Add(next) && state.Service(next) is { } service)
                foreach (var needed in IdsOf(Dependencies.Of(service.Spec)))
                    pending.Push(needed);
        return all;

        IEnumerable<ServiceId> IdsOf(IEnumerable<Dependency> list) =>
            list.Select(item => state.ResolveService(item.Service)?.Id).OfType<ServiceId>();
    }

    /// <summary>The tasks that depend on this one, directly or transitively. They stop when it stops.</summary>
    public static IReadOnlyCollection<ServiceTask> AllDependentsOf(ServiceTask task, StateSnapshot state)
    {
        if (state.DependentTasksOf(task.Id).Count == 0)
            return [];
        var all = new Dictionary<TaskId, ServiceTask>();
        var pending = new Stack<ServiceTask>([task]);
        while (pending.TryPop(out var next))
            foreach (var dependent in state.DependentTasksOf(next.Id).Values)
                if (all.TryAdd(dependent.Id, dependent))
                    pending.Push(dependent);
        return all.Values;
    }

    /// <summary>The task is assigned or running, and is not being evicted immediately.</summary>
    public static bool IsActive(ServiceTask task) => task.NodeId is not null && task.IsDesiredToRun()
        && task.Status.State.HoldsResources() && task.Eviction is null or { IsGraceful: true };

    /// <summary>Whether the dependent task can still use the source task, which must be on its node.</summary>
    public static bool IsUsableBy(StateSnapshot state, ServiceTask? shared, ServiceTask dependent)
    {
        if (shared is null || shared.NodeId != dependent.NodeId)
            return false;
        var names = dependent.Allocation!.Shared.Where(item => item.TaskId == shared.Id).Select(item => item.Service);
        return Dependencies.Of(state.SpecOf(dependent)).Where(dependency => names.Contains(dependency.Service))
            .All(dependency => IsUsable(state, shared, dependency));
    }

    /// <summary>A finished task keeps its container, and so its volumes, but has no network.</summary>
    private static bool IsUsable(StateSnapshot state, ServiceTask source, Dependency dependency) => IsActive(source)
        || (!dependency.Network && source.Status.State == TaskState.Complete && Restarts.IsFinal(state, source)
            && HasCurrentVolumes(state, source));

    /// <summary>After a move, reset or restore, a finished container still refers to the earlier copy.</summary>
    private static bool HasCurrentVolumes(StateSnapshot state, ServiceTask finished) =>
        VolumeMounts.Of(state, finished).Select(mount => state.CopiesOf(mount.Name)).All(copies => !copies.Any()
            || copies.Any(copy => copy.IsActive && copy.NodeId == finished.NodeId
                && copy.Generation <= finished.Meta.UpdatedAt.ToUnixTimeMilliseconds()));

    /// <summary>A backup, restore or move has stopped the task, or the users of its volumes.</summary>
    private static bool IsLocked(StateSnapshot state, ServiceTask source) => source.Suspension is not null
        || (source.Status.State == TaskState.Complete && VolumeMounts.Of(state, source)
            .SelectMany(mount => state.CopiesOf(mount.Name)).Any(copy => copy.Lock is { StopsTasks: true }));

    private static Dictionary<int, List<ServiceTask>> UsableTasksByNode(
        ServiceId service, Dependency dependency, StateSnapshot state, CandidateTable nodes, CyclePlacements placed)
    {
        var byNode = new Dictionary<int, List<ServiceTask>>();
        foreach (var task in state.TasksOf(service).Values.Where(t => IsUsable(state, t, dependency)))
            if (!IsLocked(state, task) && nodes.Find(task.NodeId) is { } candidate)
                (byNode.Entry(candidate.Index) ??= []).Add(task);
        foreach (var (task, node) in placed.Of(service))
            (byNode.Entry(node) ??= []).Add(task);
        return byNode;
    }
}
