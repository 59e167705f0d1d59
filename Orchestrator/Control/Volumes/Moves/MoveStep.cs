using Orchestrator.Control.Nodes;
using Orchestrator.Control.Volumes.Paths;

namespace Orchestrator.Control.Volumes.Moves;

public sealed record MoveDecision(ImmutableArray<Change> Changes, TransferCommand Command = TransferCommand.None)
{
    public static MoveDecision Nothing { get; } = new([]);
}

/// <summary>
/// The state machine of a volume move. As in live migration, data is copied in passes while the tasks run (Copying,
/// Waiting). Then the tasks stop (Stopping), and a final pass copies the rest (Finishing). After the cutover, the tasks
/// start on the target (Starting). An interruption returns to Preparing. Until the cutover, the move locks both nodes'
/// copies of each volume (<see cref="VolumeLock"/>). Pure; one instance for each decision.
/// </summary>
/// <param name="transfer">null if this leader has no streams for the move</param>
public sealed class MoveStep(StateSnapshot state, VolumeMove move, TransferStatus? transfer, DateTimeOffset now)
{
    private const int MaxAttempts = 10;
    private const int MaxStops = 3;
    private const int MaxLivePasses = 10;

    /// <summary>Once the changes are this small, another pass is not worth scanning all files.</summary>
    private const long SmallChangeBytes = 8 << 20;

    private static readonly TimeSpan ProgressInterval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan WaitingPassInterval = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan ReconnectTimeout = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan LiveStallTimeout = TimeSpan.FromMinutes(30);
    private static readonly TimeSpan FinalStallTimeout = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromMinutes(30);
    private static readonly TimeSpan WaitRenewal = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan Retention = TimeSpan.FromDays(1);

    /// <summary>Added to the grace period. Nodes may take a minute to stop sending connections to a task.</summary>
    private static readonly TimeSpan StopTimeout = TimeSpan.FromMinutes(2);

    private readonly VolumeChangeSet _volumeChanges = new(state, now);

    private Volume[] SourceCopies => field ??= MoveRecords.CopiesOn(state, move, move.Source);

    private Volume[] TargetCopies => field ??= MoveRecords.CopiesOn(state, move, move.Target);

    private Node[] Nodes => [state.Node(move.Source)!, state.Node(move.Target!.Value)!];

    private TimeSpan TimeInPhase => now - move.PhaseSince;

    /// <summary>An absolute value, because the previous leader's clock may have been ahead.</summary>
    private TimeSpan SinceUpdate => (now - move.Meta.UpdatedAt).Duration();

    public MoveDecision Decide()
    {
        if (!move.IsBeforeCutover)
            return AfterCutover();
        if (move.IsCancelRequested || IsDrainCancelled())
            return End(VolumeMovePhase.Cancelled, "");
        // Permanent failures are checked before the interruptions, which are retried.
        if ((LostCopyError() ?? OutdatedNodes.ProblemOf(state, move.Source, move.Target)) is { } permanent)
            return Fail(permanent);
        if (transfer is { Error: { } error })
            return transfer.IsFatal ? Fail(error) : Interrupt(error);
        if (Array.Find(Nodes, node => node.IsDown) is { } down)
            return Interrupt($"node {down.Description.Hostname} is down");
        if (SourceCopies.Any(copy => copy.Lock!.IsBroken)) // a stopped task has resumed, so the data may have changed
            return Interrupt(Suspensions.ResumedError);
        return transfer is null ? OpenTransfer() : Advance(transfer);
    }

    /// <summary>A node drain started this move, and the node's volumes are no longer being drained.</summary>
    private bool IsDrainCancelled() =>
        move.Drain.Length > 0 && state.Node(move.Source) is { } source && DrainMoves.RequestOf(state, source) is null;

    private MoveDecision AfterCutover()
    {
        if (transfer is not null)
            return new([], TransferCommand.Close);
        return move.IsFinished ? Expire() : AwaitStart();
    }

    private MoveDecision OpenTransfer()
    {
        if (move.Phase != VolumeMovePhase.Preparing)
            return Interrupt("the leader changed");
        var awaitsRetry = move.Message.Length > 0 && SinceUpdate < RetryDelay;
        return awaitsRetry ? MoveDecision.Nothing : new([], TransferCommand.Open);
    }

    private MoveDecision Advance(TransferStatus status)
    {
        if (status.IsBusy)
            return now - status.ActiveAt > (status.IsFinal ? FinalStallTimeout : LiveStallTimeout)
                ? Interrupt("the transfer has stalled")
                : ReportProgress(status);
        if (!status.IsStarted)
            return BeginAttempt(status);
        return move.Phase switch
        {
            VolumeMovePhase.Copying when IsWorthAnotherPass(status) => new([], TransferCommand.Pass),
            VolumeMovePhase.Stopping => AwaitStop(),
            VolumeMovePhase.Finishing => status.IsFinal ? CutOver() : new([], TransferCommand.FinalPass),
            _ => StopTasks(status), // Copying with no further pass, or Waiting
        };
    }

    /// <summary>Records a new attempt. The target's receiver may write only after this commit. A deposed leader fails
    /// to commit, so an abandoned attempt cannot overwrite the data of a newer one.</summary>
    private MoveDecision BeginAttempt(TransferStatus status) => new([Update(WithPhase(VolumeMovePhase.Copying) with
    {
        Attempts = move.Attempts + 1, Pass = 0, Bytes = 0, TotalBytes = status.TotalBytes, Note = status.Note,
    })], TransferCommand.Start);

    /// <summary>After two passes, continues only while the changed data is large and shrinking.</summary>
    private static bool IsWorthAnotherPass(TransferStatus last) => last.Passes < 2
        || (last.Passes < MaxLivePasses && last.Bytes > SmallChangeBytes && last.Bytes < last.PreviousBytes * 0.75);

    private string? LostCopyError()
    {
        if (state.Node(move.Source) is null)
            return MoveGroup.NodeProblem(null, move.SourceName);
        if (state.Node(move.Target!.Value) is null)
            return MoveGroup.NodeProblem(null, move.TargetName);
        var hasLostCopy = SourceCopies.Count(copy => copy.IsActive) < move.Volumes.Length
            || TargetCopies.Length < move.Volumes.Length;
        return hasLostCopy ? "a failover, a rejoined node or a recovery of the cluster has changed the volume" : null;
    }

    private MoveDecision ReportProgress(TransferStatus status) =>
        status.IsStarted && SinceUpdate >= ProgressInterval && (status.Passes, status.Bytes) != (move.Pass, move.Bytes)
            ? new([Update(move with { Pass = status.Passes, Bytes = status.Bytes })])
            : MoveDecision.Nothing;

    private MoveDecision StopTasks(TransferStatus status)
    {
        // The drain awaits its job without a limit, so this wait is renewed before it can time out.
        if (DrainedJobs.ReasonToDelayMove(state, state.Node(move.Source)!, MountingTasks()) is { } job)
            return TimeInPhase > WaitRenewal
                ? new([Update(WithPhase(VolumeMovePhase.Waiting, job))])
                : Wait(status, job);
        if (ReasonToWait() is { } reason)
            return Wait(status, reason);
        if (ValidationError() is { } error)
            return Fail(error);
        var stop =
            VolumeLocks.Stop(state, _volumeChanges, SourceCopies, MoveRecords.LockOf(move), StopCause.VolumeCopy, now);
        if (stop.Waiting is { } blocker)
            return Wait(status, blocker);
        var stopping = WithPhase(VolumeMovePhase.Stopping) with { Stops = move.Stops + 1, StoppedAt = now, Bytes = 0 };
        return new([Update(stopping), .. _volumeChanges.Changes, .. stop.Changes]);
    }

    private MoveDecision Wait(TransferStatus status, string reason)
    {
        if (move.Phase != VolumeMovePhase.Waiting)
            return new([Update(WithPhase(VolumeMovePhase.Waiting, reason))]);
        if (TimeInPhase > WaitTimeout)
            return Fail($"it waited {WaitTimeout.TotalMinutes:0} minutes because {reason}");
        if (move.Message != reason)
            return new([Update(move with { Message = reason })]);
        return now - status.ActiveAt >= WaitingPassInterval ? new([], TransferCommand.Pass) : MoveDecision.Nothing;
    }

    private string? ReasonToWait()
    {
        if (VolumeLocks.JobNeeding(state, SourceCopies) is { } job)
            return $"task {state.NameOf(job)} of a job is using the volume";
        return UnreadyNode() is { } node ? $"node {node.Description.Hostname} is not responding" : null;
    }

    private Node? UnreadyNode() => Array.Find(Nodes, node => !node.IsReady);

    /// <summary>Validates again the volumes that move together, because services and nodes may have changed.</summary>
    private string? ValidationError()
    {
        var group = new MoveGroup(state, SourceCopies, now) { NamedPaths = move.NamedPaths };
        return group.Copies.ExceptBy(move.Volumes, copy => copy.Name).FirstOrDefault() is { } added
            ? $"a task now also mounts {added.Subject()}: start the move again"
            : group.SourceProblem() ?? group.TargetProblem(state.Node(move.Target!.Value)!);
    }

    private IEnumerable<ServiceTask> MountingTasks() =>
        SourceCopies.SelectMany(copy => VolumeLocks.UsersOf(state, copy));

    private MoveDecision AwaitStop()
    {
        if (SourceCopies.All(copy => VolumeLocks.AreUsersStopped(state, copy)))
            return new([Update(WithPhase(VolumeMovePhase.Finishing))], TransferCommand.FinalPass);
        return FailIfStopTimedOut(MountingTasks().Where(task => !Suspensions.IsStopped(task)));
    }

    private MoveDecision FailIfStopTimedOut(IEnumerable<ServiceTask> users)
    {
        var late = users.FirstOrDefault(task =>
            TimeInPhase > StopTimeout + (state.StopGraceOf(task.ServiceId) ?? Defaults.StopGracePeriod));
        return late is null ? MoveDecision.Nothing : Fail($"task {state.NameOf(late)} did not stop in time");
    }

    private MoveDecision CutOver()
    {
        // Wait for an unresponsive node: it will soon be either ready or down.
        if (UnreadyNode() is not null)
            return MoveDecision.Nothing;
        if (ValidationError() is { } error)
            return Fail(error);
        // Evicts suspended tasks, which the source node could resume on the old copy. The stop timeout starts again.
        if (Suspensions.EvictMountingTasks(state, SourceCopies, now) is { IsEmpty: false } evictions)
            return new([Update(WithPhase(VolumeMovePhase.Finishing)), .. evictions]);
        if (MountingTasks().Any())
            return FailIfStopTimedOut(MountingTasks());
        foreach (var (source, target) in SourceCopies.Zip(TargetCopies))
            VolumeCutover.Complete(_volumeChanges, target, [source]);
        var notes = TargetCopies.Zip(SourceCopies, NestedPaths.NotesOn).SelectMany(texts => texts).Append(move.Note);
        var starting = WithPhase(VolumeMovePhase.Starting) with { Note = string.Join("; ", notes.Except([""])) };
        return new([Update(starting), .. _volumeChanges.Changes]);
    }

    private MoveDecision AwaitStart()
    {
        var copies = move.Volumes.Select(name => _volumeChanges.ActiveOn(name, move.Target!.Value))
            .OfType<Volume>().ToArray();
        var late = state.UnscheduledTasks.Concat(state.TasksOn(move.Target!.Value).Values)
            .FirstOrDefault(task => IsYetToStart(task) && MountsAny(task, copies));
        if (late is null)
            return new([Update(WithPhase(VolumeMovePhase.Completed))]);
        // A missing host path does not appear by waiting.
        var missing = state.SpecOf(late).Template.AllMounts().FirstOrDefault(mount => mount.Type == MountType.Bind
            && state.TasksOf(late.ServiceId).Values.Any(task => task.NodeId == move.Target
                && task.Meta.CreatedAt >= move.StoppedAt && task.Status.CannotMount(mount.Source)));
        if (missing is null && TimeInPhase < StartTimeout)
            return MoveDecision.Nothing;
        var problem = missing is null ? "has not started yet" : $"cannot start: the node lacks {missing.Source}";
        return new([Update(WithPhase(VolumeMovePhase.Completed, $"task {state.NameOf(late)} {problem}"))]);
    }

    private static bool IsYetToStart(ServiceTask task) =>
        !task.IsOfJob() && task.Status.State != TaskState.Running && VolumeMounts.NeedsVolumes(task);

    private bool MountsAny(ServiceTask task, Volume[] copies) => VolumeMounts.WithPaths(state, task)
        .Any(mount => copies.Any(copy => copy.Name == mount.Name && copy.Serves(state, task)));

    /// <summary>Resumes the tasks on the source, and retries. The next attempt reuses the transferred data.</summary>
    private MoveDecision Interrupt(string reason)
    {
        var isPreparing = move.Phase == VolumeMovePhase.Preparing;
        if (move.Attempts >= MaxAttempts || move.Stops >= MaxStops
            || (isPreparing && TimeInPhase > ReconnectTimeout))
            return Fail($"{reason}; gave up after {(isPreparing ? "waiting" : "repeated interruptions")}");
        if (isPreparing && transfer is null && move.Message == reason)
            return MoveDecision.Nothing; // already recorded
        if (SourceCopies.Any(copy => copy.Lock!.StopsTasks)) // keep the lock, but let the tasks resume
            VolumeLocks.Lock(_volumeChanges, SourceCopies, MoveRecords.LockOf(move));
        var next = isPreparing ? move with { Message = reason } : WithPhase(VolumeMovePhase.Preparing, reason);
        return new([Update(next), .. _volumeChanges.Changes], TransferCommand.Close);
    }

    private MoveDecision Fail(string reason) => End(VolumeMovePhase.Failed, reason);

    private MoveDecision End(VolumeMovePhase phase, string message)
    {
        var isSourceIntact = IsSourceIntact();
        // If the source is damaged, the partial data that an attempt has sent to the target may be all that is left.
        var keepsTargets = !isSourceIntact && move.Attempts > 0 && TargetCopies.Length > 0;
        foreach (var copy in SourceCopies.Concat(TargetCopies))
            if (keepsTargets)
                VolumeLocks.ReleaseAndKeep(_volumeChanges, copy);
            else
                VolumeLocks.Release(_volumeChanges, copy);
        if (keepsTargets)
            message += $"{(message.Length > 0 ? "; " : "")}the incomplete copy on node {move.TargetName} was kept";
        var isTargetFault = phase == VolumeMovePhase.Failed && isSourceIntact && HasTargetFailed();
        var ended = WithPhase(phase, message) with { IsTargetFault = isTargetFault };
        return new([Update(ended), .. _volumeChanges.Changes], TransferCommand.Close);
    }

    private bool HasTargetFailed() =>
        transfer?.FailedNode == move.Target || state.Node(move.Target!.Value) is not { IsSchedulable: true };

    private bool IsSourceIntact()
    {
        var volumeUsers = new VolumeUsers(state);
        return transfer?.FailedNode != move.Source
            && state.Node(move.Source) is { IsReady: true, Description.RuntimeError.Length: 0 }
            && SourceCopies.Count(copy => copy.IsActive && !volumeUsers.IsMissing(copy)) == move.Volumes.Length;
    }

    private MoveDecision Expire()
    {
        // Clears the request ID of a finished drain, because a later drain may reuse that ID.
        if (move.Drain.Length > 0 && !DrainMoves.IsOfCurrentDrain(state, move))
            return new([Update(move with { Drain = "" })]);
        var isExpired = TimeInPhase > Retention && !DrainMoves.IsFailureOfDrain(state, move);
        return isExpired ? new([Change.Delete(move)]) : MoveDecision.Nothing;
    }

    private VolumeMove WithPhase(VolumeMovePhase phase, string message = "") =>
        move with { Phase = phase, PhaseSince = now, Message = message };

    private Change Update(VolumeMove next) => Change.Update(next with { Meta = next.Meta.Touched(now) });
}
