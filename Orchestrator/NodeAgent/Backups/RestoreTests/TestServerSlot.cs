namespace Orchestrator.NodeAgent.Backups.RestoreTests;

/// <summary>Names the container of the node's one restore test, which no assignment covers. The worker removes such a
/// container as soon as this slot does not name it, so a killed daemon leaves nothing behind. Thread-safe.</summary>
internal sealed class TestServerSlot
{
    private Occupant? _occupant;

    public TaskId? Task => Volatile.Read(ref _occupant)?.Task;

    public bool TryAcquire(TaskId task) => Interlocked.CompareExchange(ref _occupant, new(task), null) is null;

    public void SetContainer(TaskId task, string containerId) => OccupantOf(task)?.ContainerId = containerId;

    public string? ContainerOf(TaskId task) => OccupantOf(task)?.ContainerId;

    public void Release(TaskId task) => Interlocked.CompareExchange(ref _occupant, null, OccupantOf(task));

    private Occupant? OccupantOf(TaskId task) =>
        Volatile.Read(ref _occupant) is { } occupant && occupant.Task == task ? occupant : null;

    private sealed class Occupant(TaskId task)
    {
        public TaskId Task => task;

        public string? ContainerId { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }
    }
}
