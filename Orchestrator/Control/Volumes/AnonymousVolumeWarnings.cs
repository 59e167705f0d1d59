namespace Orchestrator.Control.Volumes;

/// <summary>Warns about data in the anonymous volumes of an image, which the next task will not have. Pure.</summary>
public static class AnonymousVolumeWarnings
{
    public static IEnumerable<string> WarningsOf(StateSnapshot state, ServiceTask task) =>
        task.Status.ImageVolumes.Select(path => ImageVolumes.Warning(state.SpecOf(task), path));

    /// <returns>empty if no task that mounts this volume has such data</returns>
    public static string WarningOf(StateSnapshot state, Volume volume) =>
        string.Join("; ", VolumeLocks.UsersOf(state, volume).SelectMany(task => WarningsOf(state, task)).Distinct());
}
