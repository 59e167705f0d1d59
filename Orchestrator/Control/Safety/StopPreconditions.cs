using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Safety;

/// <summary>Collects optimistic concurrency checks on the ready tasks that a decision's stops rely on. If two decisions
/// race, each stops a task that the other one requires unchanged, so the store accepts only the first.</summary>
/// <remarks>A stop relies on all ready tasks that share an availability limit with the stopped task, and on the ready
/// tasks of the other services of its database (peers). If no limit applies, the stop relies only on its service's
/// ready tasks on locked volumes, which a concurrent backup or move could stop.</remarks>
internal sealed class StopPreconditions(StateSnapshot state, TaskAvailability availability, StopLimits limits)
{
    /// <summary>Keeps the update steps of a large service from writing all of its task IDs to the Raft log.</summary>
    private const int MaxPreconditions = 256;

    private readonly Dictionary<ServiceId, Scope> _scopes = [];

    private enum Scope { TasksOnLockedVolumes, AllReadyTasks }

    public void Add(ServiceTask[] stopped, StopRule rule, IEnumerable<Service> peers)
    {
        foreach (var task in stopped)
            _scopes.TryAdd(task.ServiceId, Scope.TasksOnLockedVolumes);
        // Updates and drains have the concurrency Parallelism. A service's reconciler decides them in sequence, so they
        // race only if their checks involve several services. Stops that cannot race omit the preconditions on all
        // ready tasks, but only in a large service, where those preconditions would be costly.
        var mayRace = rule.StopConcurrency != StopConcurrency.Parallelism || availability.HasCountedSeveralServices;
        foreach (var service in limits.ServicesLimitedWith(stopped, rule))
            if (mayRace || availability.ReplicasOf(service).Expected <= MaxPreconditions)
                _scopes[service] = Scope.AllReadyTasks;
        foreach (var peer in peers)
            _scopes[peer.Id] = Scope.AllReadyTasks;
    }

    /// <summary>Includes the tasks whose network or volumes a ready task shares.</summary>
    public IEnumerable<Change> ToChanges() => _scopes.SelectMany(pair => TasksIn(pair.Key, pair.Value))
        .SelectMany(task => DisruptionCheck.WithDependencies(state, task))
        .DistinctBy(task => task.Id).Select(Change.Precondition);

    private IEnumerable<ServiceTask> TasksIn(ServiceId service, Scope scope)
    {
        if (scope == Scope.AllReadyTasks)
            return availability.ReplicasOf(service).Tasks; // only the ready tasks
        return state.Volumes.IsEmpty ? [] : availability.ReplicasOf(service).Tasks.Where(MayUseLockedVolume);
    }

    private bool MayUseLockedVolume(ServiceTask task) =>
        (TaskAvailability.HasDependencies(task) || state.HasMounts(state.SpecOf(task)))
        && state.VolumesOn(task.NodeId!.Value).Any(volume => volume.Lock is not null);
}
