namespace Orchestrator.Control.Scheduling.Sharing;

/// <summary>Places a group of identical tasks that use the network or volumes of another service's tasks, like Docker's
/// <c>--network container:</c> and <c>--volumes-from</c>.</summary>
/// <remarks>A dependent task needs a node that runs a task of every dependency, and picks the one with the fewest
/// dependents. A dependency's task is full at <see cref="Sources.MaxDependents"/>. A node that has only full ones is
/// rejected while the dependency has unscheduled tasks, because those will make room.</remarks>
internal sealed class GroupDependencies
{
    private readonly ImmutableArray<Sources> _dependencies;
    private readonly Dictionary<TaskId, int> _dependentCounts = [];

    /// <param name="existing">the tasks of the group's service and revision, except those being stopped</param>
    public GroupDependencies(IEnumerable<Sources> dependencies, IEnumerable<ServiceTask> existing)
    {
        _dependencies = [.. dependencies];
        foreach (var task in existing)
            CountDependent(task.Allocation?.Shared ?? []); // the tasks whose network or volumes it uses
    }

    public static GroupDependencies None { get; } = new([], []);

    public bool IsEmpty => _dependencies.IsEmpty;

    /// <summary>The nodes that run a task of the first dependency. No other node is eligible.</summary>
    public IEnumerable<int> NodesOfFirst() => _dependencies.IsEmpty ? [] : _dependencies[0].ByNode.Keys;

    public bool AreMet(Candidate candidate) => FirstUnmet(candidate) is null;

    public Sources? FirstUnmet(Candidate candidate)
    {
        foreach (var dependency in _dependencies)
            if (dependency.On(candidate).Count == 0 || (dependency.HasUnassigned && IsFull(candidate, dependency)))
                return dependency;
        return null;
    }

    /// <summary>Whether some dependency has only full tasks on the node.</summary>
    public bool IsFull(Candidate candidate)
    {
        foreach (var dependency in _dependencies)
            if (IsFull(candidate, dependency))
                return true;
        return false;
    }

    /// <summary>The group's tasks per task of the scarcest dependency on the node, rounded down.</summary>
    /// <param name="tasks">the group's task count on the node</param>
    public int Load(Candidate candidate, int tasks)
    {
        if (tasks == 0 || _dependencies.IsEmpty)
            return tasks;
        var fewest = int.MaxValue;
        foreach (var dependency in _dependencies)
            fewest = Math.Min(fewest, dependency.On(candidate).Count);
        return fewest == 0 ? tasks : tasks / fewest;
    }

    /// <summary>Chooses and records one task of each dependency, for the group's next task on the node.</summary>
    public ImmutableArray<SharedTask> Choose(Candidate candidate)
    {
        if (_dependencies.IsEmpty)
            return [];
        ImmutableArray<SharedTask> chosen =
        [
            .. _dependencies.Select(dependency => new SharedTask
            {
                Service = dependency.Dependency.Service,
                TaskId = dependency.On(candidate).MinBy(task => RankOf(task, dependency))!.Id,
            }),
        ];
        CountDependent(chosen);
        return chosen;
    }

    /// <summary>Lower is better. Avoids tasks that are full, evicted, outdated or failing, in that order.</summary>
    private (bool IsFull, bool IsEvicted, bool IsOutdated, bool IsFailing, int Count, int Slot, string Id) RankOf(
        ServiceTask task, Sources dependency) => (
        DependentsOf(task) >= dependency.MaxDependents, task.Eviction is not null,
        task.Revision != dependency.Service!.TemplateRevision,
        task is { Restart.Failures: > 0, Status.State: < TaskState.Running },
        DependentsOf(task), task.Slot, task.Id.Value);

    private bool IsFull(Candidate candidate, Sources dependency) =>
        dependency.On(candidate).TrueForAll(task => DependentsOf(task) >= dependency.MaxDependents);

    private int DependentsOf(ServiceTask task) => _dependentCounts.GetValueOrDefault(task.Id);

    private void CountDependent(ImmutableArray<SharedTask> shared)
    {
        foreach (var task in shared.Select(item => item.TaskId).Distinct()) // may be listed by both name and ID
            _dependentCounts[task] = _dependentCounts.GetValueOrDefault(task) + 1;
    }
}

/// <summary>One dependency, with the tasks of the service that it refers to.</summary>
/// <param name="Service">null if no such service exists</param>
internal sealed record Sources(Dependency Dependency, Service? Service)
{
    private static readonly List<ServiceTask> NoTasks = [];

    /// <summary>The dependents per task in an even distribution, rounded up.</summary>
    public int MaxDependents { get; init; }

    public bool HasUnassigned { get; init; }

    /// <summary>Tasks that can be shared, by the index of their node's candidate.</summary>
    public IReadOnlyDictionary<int, List<ServiceTask>> ByNode { get; init; } = new Dictionary<int, List<ServiceTask>>();

    public List<ServiceTask> On(Candidate candidate) => ByNode.GetValueOrDefault(candidate.Index, NoTasks);
}
