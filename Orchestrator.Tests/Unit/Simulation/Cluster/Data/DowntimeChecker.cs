using Orchestrator.Control.Store;
using Orchestrator.Tests.Unit.Simulation.Raft;

namespace Orchestrator.Tests.Unit.Simulation.Cluster.Data;

/// <summary>
/// A container that a backup stopped runs again within the downtime limit, with or without managers.
/// <see cref="Rules.Stops"/> checks that nodes stop nothing by themselves.
/// </summary>
internal sealed class DowntimeChecker(DataScenario scenario)
{
    /// <summary>For runtime calls that fail and are retried.</summary>
    private static readonly TimeSpan Margin = TimeSpan.FromSeconds(10);

    public void Started(Container container)
    {
        if (container.Starts > 1 && scenario.Cluster.World.Members.All(member => member.Process is null))
            scenario.Count(Effect.ResumedWithoutManagers);
    }

    public void Stopping(Host host, Container container)
    {
        var volumes = host.Storage!.VolumesOf(container).Select(volume => volume.Name).ToArray();
        var backup = scenario.State.All(StoredKinds.BackupRuns).Values.FirstOrDefault(run =>
            run is { IsRestore: false, Phase: BackupPhase.Stopping, StoppedAt: not null }
            && volumes.Contains(EngineNames.Of(run.Namespace, run.Volume)));
        if (backup is null || scenario.State.Task(container.TaskId)?.Suspension is not { } suspension)
            return;
        var (starts, stoppedAt, managers) = (container.Starts, scenario.Now, scenario.Cluster.Incarnation);
        scenario.Faults.BackupHasStoppedTask();
        scenario.Cluster.After(backup.Settings.MaxDowntime + Margin, () => SafetyViolation.Unless(
            container.Starts > starts || scenario.Faults.WasImpaired(host, stoppedAt)
                || scenario.Cluster.Incarnation != managers || HasOtherStop(container, suspension),
            "a node enforces the downtime limit by itself",
            () => $"{container.Assignment.TaskName} on {host.Id} has been stopped for {scenario.Now - stoppedAt}"));
    }

    private bool HasOtherStop(Container container, Suspension first) =>
        scenario.State.Task(container.TaskId) is not { Desired: TaskState.Running } task
        || task.Suspension?.Number > first.Number;
}
