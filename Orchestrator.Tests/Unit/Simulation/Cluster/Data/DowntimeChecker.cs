using Orchestrator.Control.Store;
using Orchestrator.Tests.Unit.Simulation.Raft;

namespace Orchestrator.Tests.Unit.Simulation.Cluster.Data;

/// <summary>
/// A container that a backup stopped runs again within the downtime limit, with or without managers. A prepared
/// successor on the same node starts when its predecessor has stopped.
/// <see cref="Rules.Stops"/> checks that nodes stop nothing by themselves.
/// </summary>
internal sealed class DowntimeChecker(DataScenario scenario)
{
    /// <summary>For runtime calls that fail and are retried.</summary>
    private static readonly TimeSpan Margin = TimeSpan.FromSeconds(10);

    /// <summary>By predecessor.</summary>
    private readonly Dictionary<TaskId, TaskId> _successors = [];

    private readonly HashSet<TaskId> _started = [];

    public void Committed(StateSnapshot before, StateSnapshot after)
    {
        foreach (var (old, task) in StateChanges.Updated(before.Tasks, after.Tasks))
        {
            if (old.Desired != TaskState.Running || task.Desired != TaskState.Shutdown)
                continue;
            // Its last status may still give its successor a volume, which only the managers can assign.
            if (task.Status.Volumes.Any(volume => !volume.IsWritten)
                || (task.Status.State < TaskState.Running && PlainSpecs.HasImageVolume(after.SpecOf(task).Name)))
                continue;
            var others = after.TasksOf(task.ServiceId).Values
                .Where(one => one.Id != task.Id && one.SlotKey == task.SlotKey && !one.Status.State.IsTerminal()).ToArray();
            if (others is [{ Desired: TaskState.Ready, Status.State: TaskState.Ready, Restart.Failures: 0 } next]
                && next.NodeId == task.NodeId && after.Node(task.NodeId!.Value) is { IsDown: false })
            {
                _successors[task.Id] = next.Id;
                scenario.Faults.TaskWasStopped();
            }
        }
    }

    public void Started(Container container)
    {
        _started.Add(container.TaskId);
        if (scenario.Cluster.World.Members.Any(member => member.Process is not null))
            return;
        if (container.Starts > 1)
            scenario.Count(Effect.ResumedWithoutManagers);
        else if (scenario.State.Task(container.TaskId) is { Desired: TaskState.Ready })
            scenario.Count(Effect.HandedOverWithoutManagers);
    }

    public void Stopping(Host host, Container container)
    {
        if (_successors.Remove(container.TaskId, out var successor))
            RequireHandover(host, successor);
        var volumes = host.Storage!.VolumesOf(container).Select(volume => volume.Name).ToArray();
        var backup = scenario.State.All(StoredKinds.BackupRuns).Values.FirstOrDefault(run =>
            run is { IsRestore: false, Phase: BackupPhase.Stopping, StoppedAt: not null }
            && volumes.Contains(EngineNames.Of(run.Namespace, run.Volume)));
        if (backup is null || scenario.State.Task(container.TaskId)?.Suspension is not { } suspension)
            return;
        var (starts, stoppedAt, managers) = (container.Starts, scenario.Now, scenario.Cluster.Incarnation);
        scenario.Faults.TaskWasStopped();
        scenario.Cluster.After(backup.Settings.MaxDowntime + Margin, () => SafetyViolation.Unless(
            container.Starts > starts || scenario.Faults.WasImpaired(host, stoppedAt)
                || scenario.Cluster.Incarnation != managers || HasOtherStop(container, suspension),
            "a node enforces the downtime limit by itself",
            () => $"{container.Assignment.TaskName} on {host.Id} has been stopped for {scenario.Now - stoppedAt}"));
    }

    private void RequireHandover(Host host, TaskId successor)
    {
        var (stoppedAt, managers) = (scenario.Now, scenario.Cluster.Incarnation);
        scenario.Cluster.After(Margin, () => SafetyViolation.Unless(
            _started.Contains(successor) || scenario.Faults.WasImpaired(host, stoppedAt)
                || scenario.Cluster.Incarnation != managers
                || scenario.State.Task(successor) is not { Desired: <= TaskState.Running },
            "a node completes a handover by itself", () => $"task {successor} on {host.Id} has not started"));
    }

    private bool HasOtherStop(Container container, Suspension first) =>
        scenario.State.Task(container.TaskId) is not { Desired: TaskState.Running } task
        || task.Suspension?.Number > first.Number;
}
