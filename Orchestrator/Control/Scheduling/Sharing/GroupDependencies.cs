namespace Orchestrator.Control.Scheduling.Sharing;

/// <summary>Places a group of identical tasks that use the network or volumes of another service's tasks, like Docker's
/// <c>--network container:</c> and <c>--volumes-from</c>. The tasks that they depend on are called sources.</summary>
/// <remarks>A dependent task needs a node with a source for every dependency, and picks the source with the fewest
/// dependents. If all sources on a node have reached <see cref="Sources.MaxDependents"/>, the node is used only when no
/// other source is still waiting to be scheduled.</remarks>
internal sealed class GroupDependencies
{
    private readonly ImmutableArray<Sources> _dependencies;
    private readonly Dictionary<TaskId, int> _dependentCounts = [];

    /// <param name="own">the existing tasks of the group's service and revision, except those being stopped</param>
    public GroupDependencies(IEnumerable<Sources> all, IEnumerable<ServiceTask> own)
    {
        _dependencies = [.. all];
        foreach (var task in own)
            CountDependent(task.Allocation?.Shared ?? []);
    }

    private GroupDependencies() => _dependencies = [];

    public static GroupDependencies None { get; } = new();

    public bool IsEmpty => _dependencies.IsEmpty;

    /// <summary>The nodes with a source for the first dependency. No other node is eligible.</summary>
    public IEnumerable<int> NodesOfFirst() => _dependencies.IsEmpty ? [] : _dependencies[0].ByNode.Keys;

    public bool AreMet(Candidate candidate) => FirstUnmet(candidate) is null;

    /// <summary>The first dependency with no usable source on the node, or null.</summary>
    public Sources? FirstUnmet(Candidate candidate)
    {
        foreach (var sources in _dependencies)
            if (sources.On(candidate).Count == 0 || (sources.HasUnassigned && IsFull(candidate, sources)))
                return sources;
        return null;
    }

    /// <summary>Whether, for some dependency, every source on the node has its maximum of dependents.</summary>
    public bool IsFull(Candidate candidate)
    {
        foreach (var sources in _dependencies)
            if (IsFull(candidate, sources))
                return true;
        return false;
    }

    /// <summary>The group's tasks per source on the node, rounded down.</summary>
    /// <param name="tasks">the group's task count on the node</param>
    public int Load(Candidate candidate, int tasks)
    {
        if (tasks == 0 || _dependencies.IsEmpty)
            return tasks;
        var fewest = int.MaxValue;
        foreach (var sources in _dependencies)
            fewest = Math.Min(fewest, sources.On(candidate).Count);
        return fewest == 0 ? tasks : tasks / fewest;
    }

    /// <summary>Chooses and records one source per dependency for the next task on the node.</summary>
    public ImmutableArray<SharedTask> Choose(Candidate candidate)
    {
        if (_dependencies.IsEmpty)
            return [];
        ImmutableArray<SharedTask> chosen =
        [
            .. _dependencies.Select(sources => new SharedTask
            {
                Service = sources.Dependency.Service,
                TaskId = sources.On(candidate).MinBy(task => SourceRank(task, sources))!.Id,
            }),
        ];
        CountDependent(chosen);
        return chosen;
    }

    /// <summary>Lower is better. Avoids sources that are full, evicted, outdated or failing, in that order.</summary>
    private (bool IsFull, bool IsEvicted, bool IsOutdated, bool IsFailing, int Count, int Slot, string Id) SourceRank(
        ServiceTask task, Sources sources) => (
        DependentsOf(task) >= sources.MaxDependents, task.Eviction is not null,
        task.Revision != sources.Service!.TemplateRevision,
        task is { Restart.Failures: > 0, Status.State: < TaskState.Running },
        DependentsOf(task), task.Slot, task.Id.Value);

    private bool IsFull(Candidate candidate, Sources sources) =>
        sources.On(candidate).TrueForAll(task => DependentsOf(task) >= sources.MaxDependents);

    private int DependentsOf(ServiceTask task) => _dependentCounts.GetValueOrDefault(task.Id);

    private void CountDependent(ImmutableArray<SharedTask> shared)
    {
        foreach (var task in shared.Select(item => item.TaskId).Distinct()) // may be listed by both name and ID
            _dependentCounts[task] = _dependentCounts.GetValueOrDefault(task) + 1;
    }
}

/// <summary>The tasks of the service that one dependency refers to.</summary>
/// <param name="Service">null if no such service exists</param>
internal sealed record Sources(Dependency Dependency, Service? Service)
{
    private static readonly List<ServiceTask> NoTasks = [];

    /// <summary>The dependents per source in an even distribution, rounded up.</summary>
    public int MaxDependents { get; init; }

    public bool HasUnassigned { get; init; }

    /// <summary>Tasks that can be shared, by the index of their node's candidate.</summary>
    public IReadOnlyDictionary<int, List<ServiceTask>> ByNode { get; init; } = new Dictionary<int, List<ServiceTask>>();

    public List<ServiceTask> On(Candidate candidate) => ByNode.GetValueOrDefault(candidate.Index, NoTasks);
}
