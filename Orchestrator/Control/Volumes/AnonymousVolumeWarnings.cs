namespace Orchestrator.Control.Volumes;

/// <summary>Warns about data in the anonymous volumes of an image, which the next task will not have. Pure.</summary>
public static class AnonymousVolumeWarnings
{
    /// <summary>The node reports all anonymous volumes, also those that the task gets from another task.</summary>
    public static IEnumerable<string> PathsOf(StateSnapshot state, ServiceTask task)
    {
        IEnumerable<string> paths = task.Status.ImageVolumes;
        foreach (var shared in task.Status.ImageVolumes.IsEmpty ? [] : task.Allocation?.Shared ?? [])
        {
            if (!VolumeLocks.SharesVolumesOf(state, task, shared) || state.Task(shared.TaskId) is not { } source)
                continue;
            if (source.Status.State != TaskState.Running || !(source.Allocation?.Shared ?? []).IsEmpty)
                return []; // its volumes are unknown
            paths = ImageVolumes.Unmounted(state.SpecOf(source).Template.Container, paths)
                .Except(source.Status.ImageVolumes);
        }
        return paths;
    }

    public static IEnumerable<string> WarningsOf(StateSnapshot state, ServiceTask task) =>
        PathsOf(state, task).Select(path => ImageVolumes.Warning(state.SpecOf(task), path));

    /// <returns>empty if no task that mounts this volume has such data</returns>
    public static string WarningOf(StateSnapshot state, Volume volume) =>
        string.Join("; ", VolumeLocks.UsersOf(state, volume).SelectMany(task => WarningsOf(state, task)).Distinct());
}
