using Orchestrator.Control.Volumes;
using Orchestrator.Control.Volumes.Paths;

namespace Orchestrator.Control.Backups;

/// <summary>One restic request. The caller adds the repository's secrets, executes it, and sets the result.</summary>
public sealed record StepCall(BackupRepository Repository, ResticStreamRequest Request)
{
    /// <summary>Set only for the safety dump before a restore, which may fail because the data is damaged.</summary>
    public BackupSettings? SafetyDumpSettings { get; init; }

    /// <summary>A note or warning that the caller must store in the run before it sends the request. The load of a
    /// dump can end without a result, as when it is cancelled or the leader changes.</summary>
    public ResticResult? MessagesToStore { get; init; }

    public ResticResult Result { get; set; } = new();

    /// <summary>The namespace that has the repository's secrets.</summary>
    public string NamespaceIn(BackupRun run) => SafetyDumpSettings is null ? run.SourceNamespace : run.Namespace;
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

    private readonly BackupCatalog _catalog = new(state);
    private readonly BackupRun[] _groupRuns = RunGroups.RunsOf(state, run);
    private readonly List<VolumeSnapshots> _listings = [];

    /// <summary>The node that runs restic for a backup of the cluster state.</summary>
    public NodeId? Leader { get; init; }

    /// <summary>Valid after <see cref="Calls"/> has ended.</summary>
    public ResticResult Result { get; private set; } = new();

    /// <inheritdoc cref="Result"/>
    public IReadOnlyList<VolumeSnapshots> Listings => _listings;

    /// <inheritdoc cref="TransferCalls.Copy"/>
    public Volume Copy => new TransferCalls(state, run).Copy;

    private bool HasFailed => Result.Error.Length > 0;

    /// <summary>Ends after the first failure.</summary>
    /// <exception cref="StorageException">the step cannot be executed</exception>
    public IEnumerable<StepCall> Calls()
    {
        OutdatedNodes.RequireNone(state, run.NodeId); // a new leader may get here before its planner has ended the run
        if (_groupRuns.Any(member => PathNames.IsHostPath(member.Volume))
            && PathCopies.NodeProblem(state.Node(run.NodeId)) is { } problem)
            throw StorageException.Conflict(problem);
        return run.Operation() switch
        {
            ResticOperation.List => ListGroup(ResticOperation.List).Concat(ListSiblings()),
            ResticOperation.Prepare => ListGroup(ResticOperation.Prepare),
            ResticOperation.Prune => Prune(),
            ResticOperation.SwitchFolder => SwitchFolders(),
            ResticOperation.CopyVolume => Transfer().Concat(CopySiblings()),
            _ => Transfer(),
        };
    }

    /// <param name="volume">in the namespace of the run's source</param>
    internal static ResticStreamRequest NewRequest(BackupRun run, ResticOperation operation, string volume) => new()
    {
        Operation = operation, RunId = run.Id, Host = SnapshotNames.HostOf(run.SourceNamespace, volume),
        StallLimit = operation is ResticOperation.List or ResticOperation.Prepare ? ListTimeout : StallTimeout,
    };

    /// <summary>Backs up or restores the data. A safety dump first saves the data that a restore overwrites. If its
    /// failure ends the restore, that failure is the only listing.</summary>
    private IEnumerable<StepCall> Transfer()
    {
        var (transfer, safetyDump) = new TransferCalls(state, run).Create(_groupRuns);
        if (safetyDump is not null)
            yield return safetyDump;
        if (safetyDump is { Result.Error.Length: > 0 } && !run.IsForced)
        {
            _listings.Add(new(run.Volume, safetyDump.Repository, safetyDump.Result));
            Result = safetyDump.Result with
            {
                Error = "nothing was loaded, because the present data could not be saved first. To restore "
                    + $"without a way back, add --force: {safetyDump.Result.Error}",
            };
            yield break;
        }
        if (safetyDump is not null)
            transfer = transfer with { MessagesToStore = UndoHint(safetyDump.Result) };
        yield return transfer;
        Result = transfer.Result;
    }

    private static ResticResult UndoHint(ResticResult safetyDump) => safetyDump.Error.Length == 0
        ? new() { Note = $"to undo the restore, restore snapshot {safetyDump.Snapshot[..8]}" }
        : new() { Warning = $"the earlier data could not be saved first ({safetyDump.Error})" };

    private IEnumerable<StepCall> SwitchFolders()
    {
        foreach (var member in _groupRuns.Where(member => new TransferCalls(state, member).Copy.IsFolder))
        {
            var call = new TransferCalls(state, member).Create(_groupRuns).Transfer;
            yield return call;
            FailOn(call.Result, member);
            if (HasFailed)
                yield break;
        }
    }

    /// <summary>Copies the other volumes of the task that loads a dump. A failure is stored in that volume's listing,
    /// and does not fail the phase.</summary>
    private IEnumerable<StepCall> CopySiblings()
    {
        if (HasFailed)
            yield break;
        foreach (var sibling in run.PerVolume()[1..])
        {
            var call = new TransferCalls(state, sibling).Create(_groupRuns).Transfer;
            yield return call;
            _listings.Add(new(sibling.Volume, call.Repository, call.Result));
        }
    }

    /// <summary>Lists the snapshots of each volume in the group. The calls are sequential, because two concurrent
    /// initializations would damage a repository.</summary>
    private IEnumerable<StepCall> ListGroup(ResticOperation operation)
    {
        foreach (var member in _groupRuns)
        {
            var volume = run.IsRestore ? member.Source : member.Volume;
            var (repository, request) = (member.Settings.Repository, NewRequest(run, operation, volume));
            var mustExist = operation == ResticOperation.Prepare && !_groupRuns.Any(one => one.AcceptsData)
                && KnownRepositories.MustExist(state, repository.Location, run.NodeId ?? Leader);
            var call = new StepCall(repository, request with { RequiresRepository = mustExist });
            yield return call;
            var result = mustExist && call.Result.IsRepositoryMissing ? VanishedError(member) : call.Result;
            if (mustExist && IsBeneathShare(member, result))
                result = UnmountedError(member);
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
            if (HasFailed)
                yield break;
        }
    }

    /// <summary>The mount point of a share may have a repository of its own, which would take the backups.</summary>
    private bool IsBeneathShare(BackupRun member, ResticResult listing) =>
        listing is { Error: "", IsOnNetworkStorage: false }
        && _catalog.LastSuccessOf(member.Namespace, member.Volume) is { IsOnNetworkStorage: true } last
        && last.NodeId is not null && last.NodeId == run.NodeId && RunQueue.SharesRepository(member, last);

    private static ResticResult UnmountedError(BackupRun member) => new()
    {
        Error = $"{member.Settings.Repository.Location} is no longer on a network file system: mount its share. To use "
            + "the repository on the node's own disk, run swarmnet volume backup --accept "
            + BackupCatalog.Arguments(member.Namespace, member.Volume),
    };

    private static ResticResult VanishedError(BackupRun member) => new()
    {
        IsRepositoryMissing = true,
        Error = $"there is no repository at {member.Settings.Repository.Location} any more: "
            + (member.Settings.Repository.IsFolder ? "mount its disk or share" : "check the bucket")
            + ". To create it again without the earlier backups, run swarmnet volume backup --accept "
            + BackupCatalog.Arguments(member.Namespace, member.Volume),
    };

    /// <summary>Lists the snapshots of siblings: volumes that were once backed up with the group's volumes, but are not
    /// in the group now. A failure is stored in that volume's listing, and does not fail the phase.</summary>
    private IEnumerable<StepCall> ListSiblings()
    {
        if (HasFailed)
            yield break;
        var siblings = _listings.SelectMany(listing => listing.Result.Snapshots.Reverse())
            .SelectMany(SnapshotNames.SiblingsOf).Except(_listings.Select(listing => listing.Volume))
            .Take(RunGroups.MaxVolumes).ToArray();
        foreach (var sibling in siblings)
        {
            var call = new StepCall(RepositoryOf(sibling), NewRequest(run, ResticOperation.List, sibling));
            yield return call;
            _listings.Add(new(sibling, call.Repository, call.Result));
        }
    }

    /// <summary>A restore may name another repository than its policy does. That one then also replaces the same
    /// repository in a sibling's policy. A sibling without a policy is looked for there too.</summary>
    private BackupRepository RepositoryOf(string sibling)
    {
        var own = _catalog.PolicyOf(run.SourceNamespace, _listings[0].Volume)?.Settings.Repository;
        var ofSibling = _catalog.PolicyOf(run.SourceNamespace, sibling)?.Settings.Repository;
        return ofSibling is null || ofSibling.Location == own?.Location ? run.Settings.Repository : ofSibling;
    }

    private IEnumerable<StepCall> Prune()
    {
        // Snapshots are listed only to apply a retention policy, or to detect that a volume has become empty.
        if (_groupRuns.Any(member => !member.Settings.Retention.KeepsAll || member.BytesDone == 0))
            foreach (var call in ListGroup(ResticOperation.List).Concat(ListSiblings()))
                yield return call;
        if (HasFailed)
            yield break;
        var pruning = new SnapshotPruning(state, run, _groupRuns, _listings);
        if (!_groupRuns.All(member => BackupPlanner.MayPrune(state, member)))
        {
            Result = _groupRuns.Aggregate(Result, pruning.WarnIfEmptied) with
            {
                Note = "the next backup removes old snapshots, because a restore is reading the repository",
            };
            yield break;
        }
        foreach (var member in _groupRuns)
        {
            var call = pruning.CallFor(member);
            yield return call;
            Result = pruning.AddReport(Result, member, call);
            FailOn(call.Result, member);
            if (HasFailed)
                yield break;
        }
    }

    private void FailOn(ResticResult result, BackupRun member)
    {
        if (result.Error.Length > 0)
            Result = result with { Error = RunGroups.ErrorOf(member, result.Error) };
    }
}
