using Orchestrator.Control.Store;
using Orchestrator.Tests.Unit.Simulation.Raft;
using static Orchestrator.Tests.Unit.Simulation.Cluster.Data.TaskFacts;

namespace Orchestrator.Tests.Unit.Simulation.Cluster.Data;

/// <summary>
/// No stop interrupts the load of a dump, memory pressure evicts no task that has local data, and reboots use up no
/// restart attempts.
/// </summary>
internal sealed class StopChecker(DataScenario scenario)
{
    /// <summary>For a leader to replace a task that has ended.</summary>
    private static readonly TimeSpan RestartTime = TimeSpan.FromMinutes(2);

    /// <summary>The streams that are loading a dump, by task.</summary>
    private readonly Dictionary<TaskId, NodeConnection> _loads = [];

    private readonly HashSet<TaskId> _rebooted = [];

    public void LoadBegins(TaskId task, NodeConnection stream) => _loads[task] = stream;

    public void LoadEnds(TaskId task, NodeConnection stream)
    {
        if (_loads.GetValueOrDefault(task) == stream)
            _loads.Remove(task);
    }

    public void Rebooting(Host host) => _rebooted.UnionWith(host.Runtime.Running.Select(container => container.TaskId));

    public void Committed(StateSnapshot before, StateSnapshot after)
    {
        foreach (var (old, task) in StateChanges.Updated(before.Tasks, after.Tasks))
        {
            if (after.Service(task.ServiceId) is not { } service)
                continue;
            if (!IsToldToStop(old) && IsToldToStop(task))
                Stopped(scenario.DecidedOn(Table.Tasks, old), after, task);
            if (service.Spec.Name == Specs.Worker && !old.Status.State.IsTerminal() && task.Status.State.IsTerminal()
                && _rebooted.Contains(task.Id))
                RequireRestart(task.Id, scenario.Now);
        }
    }

    private void Stopped(StateSnapshot decidedOn, StateSnapshot after, ServiceTask task)
    {
        // A load into a copy that a cluster restore has found outdated must not continue.
        if (_loads.GetValueOrDefault(task.Id) is { IsOpen: true } && !task.Status.State.IsTerminal()
            && task.Eviction?.Cause != StopCause.OutdatedCopy
            && decidedOn.Node(task.NodeId!.Value) is { IsDown: false })
            SafetyViolation.Unless(
                !after.All(StoredKinds.BackupRuns).Values.Any(run => run is { Phase: BackupPhase.Importing, Error: "" }
                    && run.Namespace == after.SpecOf(task).Namespace),
                "no stop interrupts the load of a dump",
                () => $"{after.NameOf(task)} ({task.Id}) is stopped ({task.Eviction?.Reason})");
        if (!MemoryPressure.HasEvicted(task))
            return;
        scenario.Count(Effect.MemoryEviction);
        SafetyViolation.Unless(
            after.SpecOf(task).Template.Container.Mounts.IsEmpty && task.PinnedNode is null,
            "a task that needs its node is not evicted for memory", () => $"{after.NameOf(task)} ({task.Id})");
    }

    /// <summary>The worker never crashes, so it has no reason to end for good.</summary>
    private void RequireRestart(TaskId id, DateTimeOffset endedAt) => scenario.Cluster.After(RestartTime, () =>
    {
        if (scenario.State.Task(id) is not { Desired: <= TaskState.Complete, Status.State: > TaskState.Running } task)
            scenario.Count(Effect.RestartedAfterReboot);
        else if (scenario.Cluster.IsHealed && scenario.Now - scenario.Cluster.HealedAt >= RestartTime)
            throw new SafetyViolation(
                $"a reboot uses no restart attempt: {scenario.State.NameOf(task)} ({id}) ended at {endedAt:T} for good");
        else
            RequireRestart(id, endedAt);
    });
}
