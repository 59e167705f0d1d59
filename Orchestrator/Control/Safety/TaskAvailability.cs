namespace Orchestrator.Control.Safety;

/// <summary>Tracks which tasks and replicas (slots) are ready during one decision. A task that the decision has stopped
/// counts as unavailable from then on, although the state does not show that yet.</summary>
internal sealed class TaskAvailability(StateSnapshot state)
{
    private readonly Dictionary<ServiceId, ReadyReplicas> _replicas = [];
    private readonly HashSet<TaskId> _stopped = [];

    public bool HasCountedSeveralServices => _replicas.Count > 1;

    public static bool HasDependencies(ServiceTask task) => task.Allocation is { Shared.IsEmpty: false };

    public ReadyReplicas ReplicasOf(ServiceId service) =>
        _replicas.Entry(service) ??= new(state, state.Service(service)!, IsReady);

    public void CountAsStopped(IEnumerable<ServiceTask> tasks)
    {
        foreach (var task in tasks)
            if (_stopped.Add(task.Id))
                _replicas.GetValueOrDefault(task.ServiceId)?.Remove(task);
    }

    /// <summary>The task is ready, and neither it nor a task whose network or volumes it shares is stopping.</summary>
    public bool IsReady(ServiceTask task) => !task.IsOfJob() && task.Status.IsServing
        && state.Node(task.NodeId) is { IsDown: false }
        && (HasDependencies(task) ? DisruptionCheck.WithDependencies(state, task).All(StaysUp) : StaysUp(task));

    public bool IsStarting(ServiceTask task) =>
        !task.IsOfJob() && task.Status.CurrentState == TaskState.Starting && StaysUp(task);

    /// <summary>One of the tasks for each slot that would have no ready task once the stopping ones are gone.</summary>
    public ServiceTask[] SlotsLeftUnready(IEnumerable<ServiceTask> tasks, HashSet<TaskId> stopping) =>
    [
        .. tasks.Where(task => !ReplicasOf(task.ServiceId).IsReadyWithout(task.SlotKey, stopping))
            .DistinctBy(task => (task.ServiceId, task.SlotKey)),
    ];

    private bool StaysUp(ServiceTask task) =>
        task.Suspension is null && !ReservationTable.IsStopping(task) && !_stopped.Contains(task.Id);
}
