using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Backups;

/// <summary>A failed load returns to the earlier copies only if its task could write nothing else. So the task mounts
/// what is not copied read-only during the load. Pure.</summary>
/// <remarks>A server that needs such a mount, as for its log, fails to start, and its successor gets write access. A
/// user's own command may ignore a failed write, so only what looks like configuration is read-only for it.</remarks>
internal static class ReadOnlyLoads
{
    /// <param name="run">with its copied siblings</param>
    public static ImmutableArray<string> PathsOf(StateSnapshot state, BackupRun run, ServiceTask writer, Volume copy)
    {
        if (!state.Node(copy.NodeId)!.Description.RunsContainers)
            return [];
        if (run is { Settings.Preset.Length: > 0, IsForced: false })
            return [.. new LoadedMounts(state, copy, writer).UncopiedBy(run)];
        return
        [
            .. WritableMounts.Of(state.SpecOf(writer).Template).GroupBy(mount => mount.Source)
                .Where(mounts => mounts.All(state.DataOf(writer).IsConfiguration)).Select(mounts => mounts.Key),
        ];
    }

    /// <returns>for a failed load, how to give it write access; empty if that would change nothing</returns>
    public static string AdviceFor(BackupRun run) =>
        run is { Settings.Preset.Length: > 0, IsForced: false, Phase: BackupPhase.Importing, ReadOnlyPaths: [_, ..] }
            ? $"the load could not write to {string.Join(", ", run.ReadOnlyPaths)}. If the database keeps data there, "
                + "as in a tablespace, add --force"
            : "";

    /// <returns>empty unless a task has failed while its paths were read-only</returns>
    public static ImmutableArray<Change> LiftIfTaskFailed(
        StateSnapshot state, BackupRun run, Volume[] loading, DateTimeOffset now)
    {
        if (run.ReadOnlyPaths.IsEmpty || !VolumeMounts.TasksOn(state, loading[0]).Any(HasFailed))
            return [];
        var lifted = run.WithWarning(RestoreEffects.RiskOfUncopiedMount(
            string.Join(", ", run.ReadOnlyPaths), "the task has failed without write access"));
        return [Change.Update(lifted with { ReadOnlyPaths = [] }), .. DumpLoads.EvictIsolated(state, loading, now)];

        bool HasFailed(ServiceTask task) => task.IsIsolated && task.Meta.CreatedAt >= run.Meta.CreatedAt
            && task.Status.State is TaskState.Failed or TaskState.Rejected;
    }
}
