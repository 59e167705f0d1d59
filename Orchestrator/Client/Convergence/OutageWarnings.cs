namespace Orchestrator.Client.Convergence;

/// <summary>Names the tasks that an operation may have stopped when the managers became unreachable. Pure.</summary>
internal static class OutageWarnings
{
    private const int MaxNamed = 5;

    /// <summary>Lists replicas whose new task was waiting at the last poll. Their old task may have stopped,
    /// and without the managers, a node starts only a new task that it has already prepared.</summary>
    public static IEnumerable<string> Of(ServiceSnapshot? service)
    {
        if (service is not { UpdateState: "updating" or "rollback_started" })
            yield break;
        var slots = service.Tasks.Where(task => task.DesiredState == "ready") // prepared, but not yet started
            .Select(task => task.Slot > 0 ? $"{service.Name}.{task.Slot}" : service.Name).Distinct().ToList();
        if (slots.Count == 0)
            yield break;
        var more = slots.Count > MaxNamed ? $" and {slots.Count - MaxNamed} more" : "";
        yield return $"Warning: {string.Join(", ", slots.Take(MaxNamed))}{more} may be down until the managers return: "
            + "the old task stops first, and only a new task that is prepared on the same node starts without them.";
    }

    public static IEnumerable<string> Of(VolumeMoveDto move) =>
        move.Phase is "stopping" or "finishing" or "starting" ? move.Volumes.Select(SwitchoverWarning) : [];

    public static IEnumerable<string> Of(BackupRunDto run) =>
        run is { Operation: "restore", Phase: "stopping" } ? [SwitchoverWarning(run.Volume)] : [];

    /// <summary>A move or restore creates a new copy of the volume, and stops the tasks to switch to it.</summary>
    private static string SwitchoverWarning(string volume) =>
        $"Warning: the tasks of volume {volume} may be down until the "
        + "managers return: once the switch to the new copy has begun, only a manager knows which copy is current.";
}
