using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Backups;

/// <summary>Chooses the restic snapshot to restore: the requested one, or else the newest valid one. Siblings are the
/// other volumes of the same backup, which <see cref="SiblingRestores"/> adds to the restore. Pure.</summary>
public sealed class RestoreChoice(StateSnapshot state, BackupRun run, SnapshotHistory history)
{
    /// <summary>False if the caller restores the sibling volumes itself.</summary>
    public bool WarnsAboutSiblings { get; init; } = true;

    private bool IsFromSameVolume => run.RestoresOwnSnapshot;

    /// <returns>the run with its chosen snapshot, followed by a new run for each sibling volume</returns>
    /// <exception cref="StorageException">no snapshot fits, or a sibling volume cannot be restored</exception>
    public BackupRun[] Decide()
    {
        var snapshot = run.Snapshot.Length > 0 ? RequestedSnapshot() : DefaultSnapshot();
        var isDump = SnapshotNames.KindOf(snapshot) == SnapshotNames.Dump;
        RequireMatchingCommand(snapshot, isDump);
        var siblings = new SiblingRestores(state, run, history, snapshot);
        var siblingRuns = siblings.NewRuns();
        var mainRun = (isDump ? run : run.AsFileRestore()) with
        {
            Snapshot = snapshot.Id,
            SnapshotAt = IsFromSameVolume ? snapshot.Time : null,
            Owner = SnapshotNames.ReplicaOf(snapshot, run.Volume),
            // The restored volume gets this ID for its data, so that its next backup does not report it as replaced.
            LineageId = IsFromSameVolume ? history.AcceptanceOf(run.Source).LineageIdAfterRestoreOf(snapshot) : "",
            Group = siblingRuns.Length > 0 ? run.Id : "",
        };
        var siblingWarnings = WarnsAboutSiblings && !isDump ? siblings.Warnings(siblingRuns) : [];
        foreach (var warning in WarningsOf(snapshot).Concat(siblingWarnings))
            mainRun = mainRun.WithWarning(warning);
        return [mainRun, .. siblingRuns];
    }

    private void RequireMatchingCommand(ResticSnapshot snapshot, bool isDump)
    {
        if (isDump && !run.IsDump)
            throw StorageException.Conflict($"snapshot {snapshot.Id[..8]} is a dump: {AdviceForDump()}");
        // A command from the backup policy is no error for a snapshot of files, which may predate its use of dumps.
        var isCommandFromRequest = run.Settings is { Command.IsEmpty: false, RestoreCommand.IsEmpty: true };
        if (!isDump && isCommandFromRequest)
            throw StorageException.Conflict(
                $"snapshot {snapshot.Id[..8]} holds files, not a dump: restore it without --command");
    }

    private string AdviceForDump()
    {
        const string GiveCommand = "give volume restore the command that reads it with --command";
        var isMounted = new VolumeSiblings(state, run.Namespace).ServicesOf(run.Volume).Any();
        var canClone = run.ForeignNamespace.Length == 0
            && TemporaryServices.SourceTaskOf(state, run.Namespace, run.Source) is not null;
        if (!isMounted && !canClone)
            return $"deploy a service whose database mounts volume {run.Volume}, which then loads it";
        return new BackupCatalog(state).PolicyOf(run.SourceNamespace, run.Source)?.Settings.RestoreCommand is [_, ..]
            ? GiveCommand
            : $"{GiveCommand}, or store that command: swarmnet volume backup --restore-command "
                + $"COMMAND {BackupCatalog.Arguments(run.SourceNamespace, run.Source)}";
    }

    private ResticSnapshot RequestedSnapshot() =>
        history.SnapshotsOf(run.Source).Where(s => SnapshotNames.BelongsTo(s, run)).ToArray() switch
        {
            [var only] => only,
            [] => throw StorageException.Conflict(
                $"the repository has no snapshot {run.Snapshot} of volume {run.QualifiedSource}"),
            _ => throw StorageException.Conflict($"several snapshots begin with {run.Snapshot}: give more of the ID"),
        };

    private ResticSnapshot DefaultSnapshot()
    {
        if (history.DefaultSnapshotOf(run.Source) is { } snapshot)
        {
            new RestoreAmbiguity(state, run, history, snapshot).RequireUnambiguous();
            return snapshot;
        }
        throw StorageException.Conflict(history.SnapshotsOf(run.Source) is [.., var newest]
            ? $"the repository has no good snapshot of volume {run.Source}: the newest "
                + $"{history.DefectOf(run.Source, newest)}. To restore it anyway, add --snapshot {newest.Id[..8]}"
            : $"the repository has no snapshot of volume {run.QualifiedSource}"
                + (run.ForeignNamespace is "" ? new BackupCatalog(state).NameHint(run.Namespace, run.Source) : ""));
    }

    private IEnumerable<string> WarningsOf(ResticSnapshot snapshot)
    {
        if (!history.Owners.IsInAncestry(snapshot) && SnapshotNames.OwnerOf(snapshot) is { } other)
            yield return $"snapshot {snapshot.Id[..8]} was taken by another cluster, {other}";
        var nodeIds = BackupCatalog.ActiveCopies(state, run.Namespace, run.Source).Select(copy => copy.NodeId);
        var unreported = new PendingReports(state, default).UnreportedNodes.ExceptBy(nodeIds, node => node.Id).ToList();
        if (unreported.Count > 0 && IsFromSameVolume)
            yield return "a newer copy may be on a node that has not connected since the cluster was restored: "
                + string.Join(", ", unreported.Take(5).Select(node => node.Description.Hostname));
        // A safety snapshot is taken automatically before a restore, to undo it. Choosing one needs no warning.
        if (!SnapshotNames.IsSafetySnapshot(snapshot) && history.DefectOf(run.Source, snapshot) is { } defect)
            yield return $"snapshot {snapshot.Id[..8]} {defect}";
        var newest = history.SnapshotsOf(run.Source).LastOrDefault(s => !SnapshotNames.IsSafetySnapshot(s), snapshot);
        if (run.Snapshot.Length == 0 && history.DefectOf(run.Source, newest) is { } reason)
            yield return $"the restored data is from {RestoreAmbiguity.TimeOf(snapshot)}, "
                + $"because the newest snapshot {reason}. To restore that one, add --snapshot {newest.Id[..8]}";
    }
}
