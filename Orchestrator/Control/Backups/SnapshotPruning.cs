namespace Orchestrator.Control.Backups;

/// <summary>Builds the restic requests that delete the expired snapshots after a backup, and reports on them.</summary>
/// <param name="group">the runs (members) of all volumes that were backed up together</param>
internal sealed class SnapshotPruning(
    StateSnapshot state, BackupRun run, BackupRun[] group, IEnumerable<VolumeSnapshots> listings)
{
    /// <summary>The limit for one <c>restic forget</c>. Later backups remove the other expired snapshots.</summary>
    private const int MaxSnapshotsToForget = 500;

    private readonly BackupCatalog _catalog = new(state);
    private readonly SnapshotHistory _history = new(state, run.Namespace, listings);

    private SnapshotRetention Retention => field ??= new(_history, RulesOf, run.PhaseStartedAt);

    public StepCall CallFor(BackupRun member)
    {
        var expired = ExpiredOf(member).Take(MaxSnapshotsToForget);
        return new(member.Settings.Repository, StepPlan.NewRequest(run, ResticOperation.Prune, member.Volume) with
        {
            Tags = SnapshotNames.OwnerTags(state.Cluster!), Forget = [.. expired.Select(item => item.Id)],
        });
    }

    /// <summary>Adds the snapshots that the call has removed to the result, and sets its warning.</summary>
    public ResticResult AddReport(ResticResult result, BackupRun member, StepCall call)
    {
        var snapshots = _history.SnapshotsOf(member.Volume);
        var removed = snapshots.Where(item => call.Request.Forget.Contains(item.Id));
        return WarnIfEmptied(result, member) with { Snapshots = result.Snapshots.AddRange(removed) };
    }

    public ResticResult WarnIfEmptied(ResticResult result, BackupRun member) =>
        _history.SnapshotsOf(member.Volume).Where(item => SnapshotNames.BelongsTo(item, member))
            .Any(item => _history.AcceptanceOf(member.Volume).IsEmptied(item))
            ? result with { Warning = EmptiedWarning(member) }
            : result;

    private static string EmptiedWarning(BackupRun member) =>
        $"volume {member.Volume} has no files, so its earlier snapshots are kept. Restore one with --snapshot, or "
        + "accept the empty volume with swarmnet volume backup --accept "
        + BackupCatalog.Arguments(member.Namespace, member.Volume);

    /// <summary>Never includes the new snapshot, which looks old if the node's clock is behind.</summary>
    private IEnumerable<ResticSnapshot> ExpiredOf(BackupRun member) =>
        Retention.Expired(member.Volume).Where(item => !SnapshotNames.BelongsTo(item, member));

    private BackupRetention? RulesOf(string volume) =>
        Array.Find(group, member => member.Volume == volume)?.Settings.Retention
        ?? _catalog.PolicyOf(run.Namespace, volume)?.Settings.Retention;
}
