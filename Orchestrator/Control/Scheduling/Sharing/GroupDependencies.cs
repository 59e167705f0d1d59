namespace Orchestrator.Control.Scheduling.Sharing;

/// <summary>Places a group of identical tasks that each use the network or volumes of a source task in another service,
/// like Docker's <c>--network container:</c> and <c>--volumes-from</c>.</summary>
/// <remarks>A task needs a node with a source task for every dependency, and picks the one with the fewest dependents.
/// A source task is full once it has <see cref="SourceTasks.MaxDependents"/>. A node whose source tasks are all
/// full is rejected while more source tasks await scheduling, because those will make room.</remarks>
internal sealed class GroupDependencies
{
    private readonly ImmutableArray<SourceTasks> _dependencies;
    private readonly Dictionary<TaskId, int> _dependentCounts = [];

    /// <param name="existing">the tasks of the group's service and revision, except those being stopped</param>
    public GroupDependencies(IEnumerable<SourceTasks> dependencies, IEnumerable<ServiceTask> existing)
    {
        _dependencies = [.. dependencies];
        foreach (var task in existing)
            CountDependent(task.Allocation?.Shared ?? []); // the tasks whose network or volumes it uses
    }

    public static GroupDependencies None { get; } = new([], []);

    public bool IsEmpty => _dependencies.IsEmpty;

    /// <summary>The nodes that run a task of the first dependency. No other node is eligible.</summary>
    public IEnumerable<int> PossibleNodes() => _dependencies.IsEmpty ? [] : _dependencies[0].ByNode.Keys;

    public bool AreMet(Candidate candidate) => FirstUnmet(candidate) is null;

    public SourceTasks? FirstUnmet(Candidate candidate)
    {
        foreach (var sources in _dependencies)
            if (sources.On(candidate).Count == 0 || (sources.HasUnassigned && AreAllFull(candidate, sources)))
                return sources;
        return null;
    }

    public bool WouldExceedEvenShare(Candidate candidate)
    {
        foreach (var sources in _dependencies)
            if (AreAllFull(candidate, sources))
                return true;
        return false;
    }

    /// <summary>Divides the group's task count on the node by the number of source tasks there, for spreading. With
    /// several dependencies, the one with the fewest source tasks counts.</summary>
    public int TasksPerSource(Candidate candidate, int tasks)
    {
        if (tasks == 0 || _dependencies.IsEmpty)
            return tasks;
        var fewest = int.MaxValue;
        foreach (var sources in _dependencies)
            fewest = Math.Min(fewest, sources.On(candidate).Count);
        return fewest == 0 ? tasks : tasks / fewest;
    }

    /// <summary>Chooses and records one source task per dependency, for the group's next task on the node.</summary>
    public ImmutableArray<SharedTask> Choose(Candidate candidate)
    {
        if (_dependencies.IsEmpty)
            return [];
        ImmutableArray<SharedTask> chosen =
        [
            .. _dependencies.Select(sources => new SharedTask
            {
                Service = sources.Dependency.Service, // the service's name or ID, as the spec gives it
                TaskId = sources.On(candidate).MinBy(task => RankOf(task, sources))!.Id,
            }),
        ];
        CountDependent(chosen);
        return chosen;
    }

    /// <summary>Lower is better. Avoids tasks that are full, evicted, outdated or failing, in that order.</summary>
    private (bool IsFull, bool IsEvicted, bool IsOutdated, bool IsFailing, int Count, int Slot, string Id) RankOf(
        ServiceTask task, SourceTasks sources) => (
        DependentsOf(task) >= sources.MaxDependents, task.Eviction is not null,
        task.Revision != sources.Service!.TemplateRevision,
        task is { Restart.Failures: > 0, Status.State: < TaskState.Running },
        DependentsOf(task), task.Slot, task.Id.Value);

    private bool AreAllFull(Candidate candidate, SourceTasks sources) =>
        sources.On(candidate).TrueForAll(task => DependentsOf(task) >= sources.MaxDependents);

    private int DependentsOf(ServiceTask task) => _dependentCounts.GetValueOrDefault(task.Id);

    private void CountDependent(ImmutableArray<SharedTask> shared)
    {
        foreach (var task in shared.Select(item => item.TaskId).Distinct()) // may be listed by both name and ID
            _dependentCounts.Entry(task)++;
    }
}

/// <summary>The source tasks of one dependency. <c>Service</c> is their service; null if it does not exist.</summary>
internal sealed record SourceTasks(Dependency Dependency, Service? Service)
{
    private static readonly List<ServiceTask> NoTasks = [];

    /// <summary>The dependents per task in an even distribution, rounded up.</summary>
    public int MaxDependents { get; init; }

    public bool HasUnassigned { get; init; }

    /// <summary>Tasks that can be shared, by the index of their node's candidate.</summary>
    public Dictionary<int, List<ServiceTask>> ByNode { get; init; } = [];

    public List<ServiceTask> On(Candidate candidate) => ByNode.GetValueOrDefault(candidate.Index, NoTasks);
}
