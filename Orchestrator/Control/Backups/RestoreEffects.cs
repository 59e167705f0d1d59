using Orchestrator.Control.Safety;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Backups;

/// <summary>Describes the side effects of a restore. A copy is the Docker volume on one node. Pure.</summary>
/// <remarks>A restore of files writes a new copy, and keeps the old one as stale. <see cref="DumpPlacement"/> decides
/// where a dump is loaded. If no service mounts the volume, a temporary service loads the dump.</remarks>
public static class RestoreEffects
{
    /// <summary>The other volumes that the same tasks mount. A file restore also restores those that were saved in the
    /// same cold backup, which means during the same stop of the tasks.</summary>
    public static string[] SiblingsOf(StateSnapshot state, BackupRun run) =>
        run.SkipsSiblingVolumes || run.IsDump
            ? []
            : [.. new VolumeSiblings(state, run.Namespace).Transitive(run.Volume, _ => true)];

    /// <summary>Warnings for the API response, because a client may not wait for the restore to finish.</summary>
    public static IEnumerable<string> WarningsOf(StateSnapshot state, BackupRun run)
    {
        if (SiblingsOf(state, run) is { Length: > 0 } siblings)
            yield return "if they were saved in the same stop, these volumes are restored too: "
                + string.Join(", ", siblings);
        if (!run.CopiedSiblings.IsEmpty)
            yield return "the load may write to the task's other volumes, so these get a new copy too: "
                + string.Join(", ", run.CopiedSiblings);
        foreach (var risk in RisksOf(state, run))
            yield return risk;
    }

    public static IEnumerable<string> RisksOf(StateSnapshot state, BackupRun run)
    {
        List<string> risks = [];
        if (run.Kind == RunKind.DumpInPlace)
            risks.Add(RiskOfLoadInPlace(state, run));
        if (run.UsesTemporaryService)
            risks.AddRange(TemporaryServices.WarningsOf(state, run));
        var hasVolumePerReplica = run.Replica is not null;
        if (hasVolumePerReplica || state.Node(run.NodeId) is not { } target)
            return risks; // the remaining risks concern a single volume on a known target node
        var copies = BackupCatalog.ActiveCopies(state, run.Namespace, run.Volume);
        if (RiskToReplication(state, run, copies) is { } replicationRisk)
            risks.Add(replicationRisk);
        if (run.LoadsIntoNewVolume && copies is [var old])
            risks.AddRange(RisksOfLoadIntoNewCopy(state, run, old, target));
        if (new RestoreTargets(state, run.Namespace, run.Volume).SchedulingProblemOn(target) is { } rejection)
            risks.Add($"the volume's tasks will wait after the restore, because {rejection}");
        return risks;
    }

    /// <summary>Whether the load of a dump may change data that a return to the old copies would not bring back: it
    /// runs in place, or its task writes to a mount that is not copied.</summary>
    internal static bool OverwritesData(StateSnapshot state, BackupRun run, Volume copy) =>
        run.Kind == RunKind.DumpInPlace
        || (run.Kind == RunKind.DumpIntoClone && LoadReadiness.WriterOf(state, copy) is { } writer
            && new LoadedMounts(state, copy, writer).UncopiedBy(run).Any());

    internal static string RiskOfUncopiedMount(string source, string reason) =>
        $"the restore has no copy of {source} ({reason}), which the load may change, so a failure can leave partial "
        + "data. If the restored volume has a dump command, the present data is dumped first";

    /// <summary>The uncopied mounts of the tasks that have run on a clone. If one of them has the database's log, only
    /// the clone matches that log.</summary>
    internal static string[] ChangedMountsOf(StateSnapshot state, BackupRun run, Volume loading)
    {
        if (run.Kind != RunKind.DumpIntoClone)
            return [];
        var loaders = VolumeMounts.TasksOn(state, loading)
            .Where(task => task.IsIsolated && task.Meta.CreatedAt >= run.Meta.CreatedAt);
        return [.. loaders.SelectMany(task => new LoadedMounts(state, loading, task).UncopiedBy(run)).Distinct()];
    }

    internal static string NoReturnWarning(string[] changedMounts, IEnumerable<Volume> earlier) =>
        $"the task may have changed {string.Join(", ", changedMounts)}, which the earlier files would not match, so "
        + "it stays on the new copy. If the database keeps no log or data there, you can return to the earlier files: "
        + $"scale the service to 0, and run {earlier.ResetCommand()}";

    private static string RiskOfLoadInPlace(StateSnapshot state, BackupRun run)
    {
        var policy = new BackupCatalog(state).PolicyOf(run.Namespace, run.Volume);
        return "the dump overwrites the data in the running task, because the volume may be replicated, or "
            + "cannot be copied, so stop its clients. "
            + (policy is { Settings.Command.IsEmpty: false }
                ? "The present data is dumped first"
                : "The volume has no dump command, so the present data is not saved first");
    }

    private static string? RiskToReplication(StateSnapshot state, BackupRun run, Volume[] copies)
    {
        if (copies is [var replica] && ReplicaVolumes.MayBeReplica(state, replica))
            return $"volume {run.Volume} belongs to one of several replicas, and only that one returns to older "
                + "data. This can damage software that replicates its data";
        if (run.IsDump)
            return null;
        var peer = new VolumeSiblings(state, run.Namespace).ServicesOf(run.Volume)
            .SelectMany(service => ServiceGroups.OthersOf(state, service)).FirstOrDefault();
        return peer is null ? null : $"if the service of volume {run.Volume} replicates its data with "
            + $"{peer.Spec.Name}, a return to older data can damage it: let it start empty instead, with swarmnet "
            + "volume reset";
    }

    private static IEnumerable<string> RisksOfLoadIntoNewCopy(
        StateSnapshot state, BackupRun run, Volume old, Node target)
    {
        // With a temporary service, no task uses the old files, so none will miss them.
        var dropsFilesInUse = run is { Kind: RunKind.DumpIntoEmptyCopy, UsesTemporaryService: false };
        if (dropsFilesInUse && !new VolumeUsers(state).IsLost(old))
            yield return "the new copy gets only what the dump has. The present files stay as a stale copy";
        if (LoadReadiness.WriterOf(state, old) is not { } writer)
            yield break;
        var mounts = new LoadedMounts(state, old, writer);
        foreach (var source in run.Kind == RunKind.DumpIntoClone ? mounts.UncopiedBy(run) : [])
            yield return RiskOfUncopiedMount(source, mounts.ReasonNotToCopy(source) ?? "the service has changed");
        if (state.SpecOf(writer).UsesHostNetwork() || !target.Description.RunsContainers) // or is a host process
            yield return $"task {state.NameOf(writer)} may listen on the address of node "
                + $"{target.Description.Hostname} while the dump is loaded: stop the clients that connect there";
    }
}
