using System.Diagnostics;
using Orchestrator.Control.Images;
using Orchestrator.Control.Store;

namespace Orchestrator.Control.Backups;

/// <summary>One restic request. The caller adds the repository's secrets, executes it, and sets the result.</summary>
public sealed class StepCall(BackupRepository repository, ResticStreamRequest request)
{
    public BackupRepository Repository { get; } = repository;

    public ResticStreamRequest Request { get; } = request;

    /// <summary>Set only for the safety dump before a restore, which may fail because the data is damaged.</summary>
    public BackupSettings? SafetyDumpSettings { get; init; }

    /// <summary>The safety dump's command has failed, as opposed to its repository.</summary>
    public bool HasCommandFailed { get; set; }

    public ResticResult Result { get; set; } = new();
}

/// <summary>Plans the restic requests for the current phase of a backup or restore. Volumes that are backed up together
/// form a consistency group, with one <see cref="BackupRun"/> each. Pure; one instance per attempt.</summary>
/// <remarks>The iterators are coroutines: the caller executes a yielded call and sets its result, which the code after
/// the <c>yield</c> then reads.</remarks>
public sealed class StepPlan(StateSnapshot state, BackupRun run)
{
    /// <summary>For opening a repository and listing its snapshots.</summary>
    public static readonly TimeSpan ListTimeout = TimeSpan.FromSeconds(45);

    public static readonly TimeSpan StallTimeout = TimeSpan.FromMinutes(15);

    /// <summary>The limit for one <c>restic forget</c>. Later backups remove the other expired snapshots.</summary>
    private const int MaxSnapshotsToForget = 500;

    /// <summary>Shorter than <see cref="StallTimeout"/>, because the volume's tasks are stopped meanwhile.</summary>
    private static readonly TimeSpan StoppedStallTimeout = TimeSpan.FromMinutes(2);

    private readonly BackupCatalog _catalog = new(state);
    private readonly BackupRun[] _groupRuns = RunGroups.RunsOf(state, run);
    private readonly List<VolumeSnapshots> _listings = [];

    /// <summary>Valid after <see cref="Calls"/> has ended.</summary>
    public ResticResult Result { get; private set; } = new();

    /// <inheritdoc cref="Result"/>
    public IReadOnlyList<VolumeSnapshots> Listings => _listings;

    /// <summary>The Docker volume on the run's node that this phase uses. Restoring writes files into a new, still
    /// incomplete volume. The other phases, such as Importing a database dump, use the one that tasks mount.</summary>
    /// <exception cref="StorageException">the run no longer has the lock on that volume</exception>
    public Volume Copy => run.Replica is not null // one replica of a database runs the command, without a lock
        ? new ReplicaRun(state, run).RequireCopy()
        : LockedVolume(copy => run.Phase == BackupPhase.Restoring ? copy.IsIncomplete : copy.IsActive);

    /// <exception cref="StorageException">the step cannot be executed</exception>
    public IEnumerable<StepCall> Calls() => (run.Phase switch
    {
        BackupPhase.Preparing when run.IsRestore => ListGroup(ResticOperation.List).Concat(ListSiblings()),
        BackupPhase.Preparing => ListGroup(ResticOperation.Prepare),
        BackupPhase.Pruning => Prune(),
        _ => Transfer(),
    }).TakeWhile(_ => Result.Error.Length == 0); // stops at the first failure

    private ResticStreamRequest Request(ResticOperation operation, string volume) => new()
    {
        Operation = operation, RunId = run.Id, Host = SnapshotNames.HostOf(run.Namespace, volume),
        StallLimit = operation is ResticOperation.List or ResticOperation.Prepare ? ListTimeout : StallTimeout,
    };

    private ResticOperation TransferOperation => (run.Phase, SnapshotNames.KindOf(run)) switch
    {
        (BackupPhase.Precopying, _) => ResticOperation.Precopy,
        (BackupPhase.Saving, SnapshotNames.Stop) => ResticOperation.BackUpStopped,
        (BackupPhase.Saving, SnapshotNames.Live) => ResticOperation.BackUpLive,
        (BackupPhase.Saving, _) => ResticOperation.BackUpStream,
        (BackupPhase.Restoring, _) => run.CopiesFiles ? ResticOperation.CopyVolume : ResticOperation.RestoreFiles,
        (BackupPhase.Importing, _) => ResticOperation.RestoreStream,
        _ => throw new UnreachableException(),
    };

    /// <summary>Backs up or restores the data. If a dump overwrites data of which no copy stays, a safety dump
    /// saves that data first.</summary>
    private IEnumerable<StepCall> Transfer()
    {
        var operation = TransferOperation;
        var copy = run.IsCluster ? null : Copy;
        var call = new StepCall(run.Settings.Repository, TransferRequest(operation, copy));
        var safetyDump = operation == ResticOperation.RestoreStream && RestoreEffects.OverwritesData(state, run)
            ? SafetyDumpCall(copy!)
            : null;
        if (safetyDump is not null)
            yield return safetyDump;
        if (safetyDump is { HasCommandFailed: false, Result.Error.Length: > 0 })
        {
            Result = safetyDump.Result with
            {
                Error = "nothing was loaded, because the present data could not be saved first. Repair the "
                    + $"repository, or remove the backup policy to restore without that: {safetyDump.Result.Error}",
            };
            yield break;
        }
        yield return call;
        Result = safetyDump is null ? call.Result : WithUndoHint(call.Result, safetyDump.Result);
    }

    /// <param name="copy">null if the run is for the cluster state instead of a volume</param>
    private ResticStreamRequest TransferRequest(ResticOperation operation, Volume? copy)
    {
        var request = Request(operation, run.IsRestore ? run.Source : run.Volume) with
        {
            Tags = run.IsRestore ? [] : SnapshotNames.TagsOf(run, state.Cluster!, copy, _groupRuns),
            Snapshot = run.IsRestore ? run.Snapshot : run.Parent, // for a backup, this is restic's --parent
            FileName = SnapshotNames.FileOf(run),
            KeepsFreeSpace = run.LoadsIntoNewVolume,
            Volume = copy is null || run.Replica is not null ? null : VolumeReference.To(copy),
        };
        if (operation == ResticOperation.BackUpStopped) // the precopy phase read the files while tasks could write
            return request with { RereadSince = run.PrecopiedAt, StallLimit = StoppedStallTimeout };
        if (!run.IsRestore && copy is not null) // any other volume backup must detect wiped data
            return DataLossCheck.AddTo(request, _catalog, run, copy, state.Node(copy.NodeId));
        if (operation == ResticOperation.CopyVolume) // the new volume starts with the files of the active one
            return request with { Source = VolumeReference.To(LockedVolume(item => item.IsActive)) };
        if (!run.IsCluster)
            return request;
        var imageTags = ImageCatalog.CurrentImages(state).Select(SnapshotNames.ImageTag).Distinct();
        return request with { Tags = [.. request.Tags, .. imageTags] };
    }

    /// <returns>null if the volume has no dump command</returns>
    private StepCall? SafetyDumpCall(Volume copy)
    {
        if (_catalog.PolicyOf(run.Namespace, run.Volume) is not { Settings: { Command.IsEmpty: false } settings })
            return null;
        var request = Request(ResticOperation.BackUpStream, run.Volume) with
        {
            Tags = SnapshotNames.SafetySnapshotTagsOf(state.Cluster!, copy), FileName = SnapshotNames.FileOf(run),
        };
        return new StepCall(settings.Repository, request) { SafetyDumpSettings = settings };
    }

    private static ResticResult WithUndoHint(ResticResult restore, ResticResult safetyDump)
    {
        if (safetyDump.Error.Length == 0)
            return restore with { Note = $"to undo the restore, restore snapshot {safetyDump.Snapshot[..8]}" };
        var warning = $"the earlier data could not be saved first ({safetyDump.Error})";
        return restore with { Warning = restore.Warning.Length > 0 ? $"{warning}; {restore.Warning}" : warning };
    }

    private Volume LockedVolume(Func<Volume, bool> matches) => state.Volumes
        .StartingWith($"{EngineNames.Of(run.Namespace, run.Volume)}/{run.NodeId?.Value}/")
        .Select(pair => pair.Value).FirstOrDefault(copy => RunTransitions.IsLockedBy(copy, run) && matches(copy))
        ?? throw StorageException.Conflict("the volume was replaced meanwhile");

    /// <summary>Lists the snapshots of each volume in the group. The calls are sequential, because two concurrent
    /// initializations would damage a repository.</summary>
    private IEnumerable<StepCall> ListGroup(ResticOperation operation)
    {
        foreach (var member in _groupRuns)
        {
            var volume = run.IsRestore ? member.Source : member.Volume;
            var call = new StepCall(member.Settings.Repository, Request(operation, volume));
            yield return call;
            var result = call.Result;
            var needsSnapshot = run is { IsRestore: true, Snapshot.Length: > 0 } && result.Error.Length == 0;
            if (needsSnapshot && !result.Snapshots.Any(item => SnapshotNames.BelongsTo(item, run)))
            {
                // A listing has only the newest snapshots, so request the one to restore by its ID.
                var older = new StepCall(call.Repository, call.Request with { Snapshot = run.Snapshot });
                yield return older;
                result = older.Result with { Snapshots = [.. older.Result.Snapshots, .. result.Snapshots] };
            }
            _listings.Add(new(volume, call.Repository, result));
            FailOn(result, member);
        }
    }

    /// <summary>Lists the snapshots of siblings: volumes that were once backed up with the group's volumes, but are not
    /// in the group now. A failure is stored in that volume's listing, and does not fail the phase.</summary>
    private IEnumerable<StepCall> ListSiblings()
    {
        var siblings = _listings.SelectMany(listing => listing.Result.Snapshots.Reverse())
            .SelectMany(SnapshotNames.SiblingsOf).Except(_listings.Select(listing => listing.Volume))
            .Take(RunGroups.MaxVolumes).ToArray();
        var policyRepo = _catalog.PolicyOf(run.Namespace, _listings[0].Volume)?.Settings.Repository;
        foreach (var sibling in siblings)
        {
            // The run's repository overrides that of its policy, also for siblings whose policies use the same one.
            var siblingRepo = _catalog.PolicyOf(run.Namespace, sibling)?.Settings.Repository;
            var repository = siblingRepo is null || siblingRepo.Location == policyRepo?.Location
                ? run.Settings.Repository
                : siblingRepo;
            var call = new StepCall(repository, Request(ResticOperation.List, sibling));
            yield return call;
            _listings.Add(new(sibling, repository, call.Result));
        }
    }

    private IEnumerable<StepCall> Prune()
    {
        if (!_groupRuns.All(member => BackupPlanner.MayPrune(state, member)))
            throw StorageException.Conflict("a restore is reading the repository");
        // Snapshots are listed only to apply a retention policy, or to detect that a volume has become empty.
        if (_groupRuns.Any(member => !member.Settings.Retention.KeepsAll || member.BytesDone == 0))
            foreach (var call in ListGroup(ResticOperation.List).Concat(ListSiblings()))
                yield return call;
        var history = new SnapshotHistory(state, run.Namespace, _listings);
        var retention = new SnapshotRetention(history, volume => SettingsOf(volume)?.Retention, run.PhaseStartedAt);
        foreach (var member in _groupRuns)
        {
            var call = new StepCall(member.Settings.Repository, PruneRequest(member, retention));
            yield return call;
            FailOn(call.Result, member);
            RecordPruned(member, call.Request, history);
        }
    }

    private BackupSettings? SettingsOf(string volume) =>
        Array.Find(_groupRuns, member => member.Volume == volume)?.Settings
        ?? _catalog.PolicyOf(run.Namespace, volume)?.Settings;

    /// <summary>Reports the removed snapshots. Warns if the new snapshot shows that the volume has lost all its files,
    /// unless a user has accepted that with <c>--accept</c>.</summary>
    private void RecordPruned(BackupRun member, ResticStreamRequest request, SnapshotHistory history)
    {
        var removed = history.SnapshotsOf(member.Volume).Where(item => request.Forget.Contains(item.Id));
        Result = Result with { Snapshots = Result.Snapshots.AddRange(removed) };
        var created = history.SnapshotsOf(member.Volume).Where(item => SnapshotNames.BelongsTo(item, member));
        if (created.Any(item => history.AcceptanceOf(member.Volume).IsEmptied(item)))
            Result = Result with { Warning = EmptiedWarning(member) };
    }

    private static string EmptiedWarning(BackupRun member) =>
        $"volume {member.Volume} has no files, so its earlier snapshots are kept. Restore one with --snapshot, or "
        + "accept the empty volume with swarmnet volume backup --accept "
        + BackupCatalog.Arguments(member.Namespace, member.Volume);

    private ResticStreamRequest PruneRequest(BackupRun member, SnapshotRetention retention)
    {
        var request =
            Request(ResticOperation.Prune, member.Volume) with { Tags = SnapshotNames.OwnerTags(state.Cluster!) };
        // Never expire the new snapshot, which looks old if the node's clock is behind.
        var expired = retention.Expired(member.Volume).Where(item => !SnapshotNames.BelongsTo(item, member));
        var node = run.NodeId is { } id ? state.Node(id)?.Description : null;
        if (node is null || node.Capabilities.HasFlag(AgentCapabilities.DataSafety))
            return request with { Forget = [.. expired.Take(MaxSnapshotsToForget).Select(item => item.Id)] };
        // A version 0.3 agent supports only restic's retention, which ignores groups, wiped volumes and minimum age.
        if (expired.Any())
            Result = Result with { Warning = $"old snapshots are kept until node {node.Hostname} is upgraded" };
        return request;
    }

    private void FailOn(ResticResult result, BackupRun member)
    {
        if (result.Error.Length > 0)
            Result = result with { Error = RunGroups.ErrorOf(member, result.Error) };
    }
}
