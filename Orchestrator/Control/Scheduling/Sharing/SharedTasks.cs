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
                ByNode = ActiveTasksByNode(service.Id, state, nodes, placed),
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

    /// <summary>Whether the source task is still active on the dependent task's node.</summary>
    public static bool IsActiveFor(ServiceTask? shared, ServiceTask dependent) =>
        shared is not null && shared.NodeId == dependent.NodeId && IsActive(shared);

    private static Dictionary<int, List<ServiceTask>> ActiveTasksByNode(
        ServiceId service, StateSnapshot state, CandidateTable nodes, CyclePlacements placed)
    {
        var byNode = new Dictionary<int, List<ServiceTask>>();
        foreach (var task in state.TasksOf(service).Values.Where(t => IsActive(t) && t.Suspension is null))
            if (nodes.Find(task.NodeId) is { } candidate)
                (byNode.Entry(candidate.Index) ??= []).Add(task);
        foreach (var (task, node) in placed.Of(service))
            (byNode.Entry(node) ??= []).Add(task);
        return byNode;
    }
}
