using Orchestrator.Control.Upgrades;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Backups;

/// <summary>A failed load returns to the earlier copies only if its task could write nothing else. Compose files often
/// omit <c>:ro</c> on configuration and init scripts, so the task mounts those read-only during the load. Pure.
/// </summary>
/// <remarks>Which mounts those are is a guess. A wrong one loses no data: the task fails, and its successor gets the
/// mounts as its spec states them.</remarks>
internal static class ReadOnlyLoads
{
    public static ImmutableArray<string> PathsOf(StateSnapshot state, ServiceTask writer, Volume copy)
    {
        if (!state.AllowsNewFields() || !state.Node(copy.NodeId)!.Description.RunsContainers)
            return [];
        return
        [
            .. WritableMounts.Of(state.SpecOf(writer).Template).GroupBy(mount => mount.Source)
                .Where(mounts => MountSources.MayContainData(mounts.Key)
                    && mounts.All(TemporaryServices.LooksLikeConfiguration))
                .Select(mounts => mounts.Key),
        ];
    }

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
