using System.Diagnostics;
using Orchestrator.Control.Images;
using Orchestrator.Control.Volumes;
using Orchestrator.Control.Volumes.Paths;

namespace Orchestrator.Control.Backups;

/// <summary>Builds the restic request that copies the data in the current phase of a backup or restore. Pure.</summary>
internal sealed class TransferCalls(StateSnapshot state, BackupRun run)
{
    /// <summary>Shorter than <see cref="StepPlan.StallTimeout"/>, because the tasks are stopped meanwhile.</summary>
    private static readonly TimeSpan StoppedStallTimeout = TimeSpan.FromMinutes(2);

    private readonly BackupCatalog _catalog = new(state);

    /// <summary>The Docker volume on the run's node that this phase uses. Restoring writes files into a new, still
    /// incomplete volume. The other phases, such as Importing a database dump, use the one that tasks mount.</summary>
    /// <exception cref="StorageException">the run no longer has the lock on that volume</exception>
    public Volume Copy => run.Replica is not null // one replica of a database runs the command, without a lock
        ? new ReplicaRun(state, run).RequireCopy()
        : LockedVolume(copy =>
            run.Phase is BackupPhase.Restoring or BackupPhase.Switching ? copy.IsIncomplete : copy.IsActive);

    private ResticOperation Operation => run.Operation() ?? throw new UnreachableException();

    /// <param name="group">the runs of all volumes that are backed up together</param>
    /// <returns>the transfer, and the dump that must first save the data that it overwrites, if any</returns>
    public (StepCall Transfer, StepCall? SafetyDump) Create(BackupRun[] group)
    {
        var request = StepPlan.NewRequest(run, Operation, run.IsRestore ? run.Source : run.Volume)
            with { FileName = SnapshotNames.FileOf(run), KeepsFreeSpace = run.LoadsIntoNewVolume };
        if (run.IsCluster)
            return (new(run.Settings.Repository, ForClusterBackup(request, group)), null);
        var copy = Copy;
        request = request with { Volume = run.Replica is null ? NestedPaths.ReferenceTo(state, copy) : null };
        request = run.IsRestore ? ForRestore(request) : ForVolumeBackup(request, copy, group);
        return (new(run.Settings.Repository, request), SafetyDumpOf(copy));
    }

    /// <summary>The tags name the pushed images that the state needs, which keeps their snapshots.</summary>
    private ResticStreamRequest ForClusterBackup(ResticStreamRequest request, BackupRun[] group)
    {
        var imageTags = ImageCatalog.CurrentImages(state).Select(SnapshotNames.ImageTag).Distinct();
        var tags = SnapshotNames.TagsOf(run, state.Cluster!, copy: null, group).AddRange(imageTags);
        return request with { Tags = tags, Snapshot = run.Parent }; // restic's --parent
    }

    private ResticStreamRequest ForVolumeBackup(ResticStreamRequest request, Volume copy, BackupRun[] group)
    {
        request = request with { Tags = SnapshotNames.TagsOf(run, state.Cluster!, copy, group), Snapshot = run.Parent };
        if (Operation == ResticOperation.BackUpStopped) // the precopy phase read the files while tasks could write
            return request with { RereadSince = run.PrecopiedAt, StallLimit = StoppedStallTimeout };
        return DataLossCheck.AddTo(request, _catalog, run, copy);
    }

    private ResticStreamRequest ForRestore(ResticStreamRequest request)
    {
        // CopyVolume fills the new volume with the files of the one that the tasks mount.
        var source = Operation == ResticOperation.CopyVolume ? LockedVolume(copy => copy.IsActive) : null;
        return request with { Snapshot = run.Snapshot, Source = source is null ? null : VolumeReference.To(source) };
    }

    /// <returns>null if the transfer overwrites no data, or the volume has no dump command</returns>
    private StepCall? SafetyDumpOf(Volume copy)
    {
        if (Operation != ResticOperation.RestoreStream || !RestoreEffects.OverwritesData(state, run, copy))
            return null;
        if (_catalog.PolicyOf(run.Namespace, run.Volume) is not { Settings: { Command.IsEmpty: false } settings })
            return null;
        var request = StepPlan.NewRequest(run, ResticOperation.BackUpStream, run.Volume) with
        {
            Host = SnapshotNames.HostOf(run.Namespace, run.Volume),
            Tags = SnapshotNames.SafetySnapshotTagsOf(state.Cluster!, copy), FileName = SnapshotNames.FileOf(run),
        };
        return new StepCall(settings.Repository, request) { SafetyDumpSettings = settings.WithCurrentCommands() };
    }

    private Volume LockedVolume(Func<Volume, bool> matches) =>
        state.CopiesOn(EngineNames.Of(run.Namespace, run.Volume), run.NodeId)
            .FirstOrDefault(copy => RunChangeSet.IsLockedBy(copy, run) && matches(copy))
        ?? throw StorageException.Conflict("the volume was replaced meanwhile");
}
