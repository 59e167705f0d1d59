using System.Threading.Channels;
using Microsoft.Extensions.Logging;
using Orchestrator.Control.Safety;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Manager.Sessions;

/// <summary>
/// Writes what all agents report: the first report at once, and what comes soon after it, or while that is written,
/// together. So the busier the cluster, the larger the batches: each costs all managers about the same.
/// </summary>
internal sealed partial class StatusIntake(DispatchingContext context, ILogger logger)
{
    /// <summary>Reports that may wait; then sessions are read no further, and the agents wait.</summary>
    private const int QueueLimit = 1024;

    /// <summary>Updates in one batch, and of those in one log entry.</summary>
    private const int BatchLimit = 4096;
    private const int TransactionLimit = 1024;

    /// <summary>From one batch to the next, at least; nobody sees that a task's state is so much younger.</summary>
    private static readonly TimeSpan ShortestGathering = TimeSpan.FromMilliseconds(25);
    private static readonly TimeSpan LongestGathering = TimeSpan.FromMilliseconds(250);

    /// <summary>The more nodes, the more reports: a large cluster writes them no more often than a small one.</summary>
    private static readonly TimeSpan GatheringForEachNode = TimeSpan.FromMilliseconds(0.1);

    private static readonly TimeSpan TrialPoll = TimeSpan.FromMilliseconds(250);

    private static readonly Backoff Retry = new(TimeSpan.FromMilliseconds(20), TimeSpan.FromSeconds(1));

    private readonly Channel<Reported> _queue =
        Channel.CreateBounded<Reported>(new BoundedChannelOptions(QueueLimit) { SingleReader = true });

    /// <summary>The tasks that <see cref="LeaderTrials"/> holds.</summary>
    private readonly HashSet<TaskId> _onTrial = [];

    private int _toldWaiting;

    /// <summary>Takes a report; its receipt is sent when it is durable.</summary>
    public ValueTask AddAsync(NodeSession session, AgentStatusReport report, CancellationToken ct) =>
        _queue.Writer.WriteAsync(new Reported(session, report), ct);

    public async Task RunAsync(CancellationToken ct)
    {
        try
        {
            await WriteAllAsync(ct);
        }
        finally
        {
            TellWaiting(0);
        }
    }

    private async Task WriteAllAsync(CancellationToken ct)
    {
        TrackTrials(context.Store.Current.Tasks.Values);
        for (var gathering = Task.CompletedTask; await WaitForReportsAsync(ct);)
        {
            await gathering;
            var batch = TakeBatch();
            gathering = Task.Delay(GatheringOf(context.Store.Current.Nodes.Count), context.Time, ct);
            TellWaiting(batch.Count + _queue.Reader.Count);
            await WriteAsync(batch, ct);
            TellWaiting(_queue.Reader.Count);
            if (batch.Any(IsQuestion))
                await UntilLeadingAsync(ct);
            foreach (var last in batch.Where(item => !IsQuestion(item) || MayRunOn(item.Session.Node))
                .GroupBy(item => item.Session).Select(group => group.Last()))
                last.Session.TrySend(new StatusReceipt { Number = last.Report.Number });
        }
    }

    /// <summary>Ends trials meanwhile. In another loop, that could overwrite a newer report.</summary>
    private async Task<bool> WaitForReportsAsync(CancellationToken ct)
    {
        var arrival = _queue.Reader.WaitToReadAsync(ct).AsTask();
        while (_onTrial.Count > 0)
        {
            var state = context.Store.Current;
            _onTrial.RemoveWhere(id => !LeaderTrials.Holds(state.Task(id)));
            await WriteAsync(_onTrial.Select(id => LeaderTrials.ReportOf(state.Task(id)!)).ToList(), ct);
            ct.ThrowIfCancellationRequested();
            if (await Task.WhenAny(arrival, Task.Delay(TrialPoll, context.Time, ct)) == arrival)
                break;
        }
        return await arrival;
    }

    private void TrackTrials(IEnumerable<ServiceTask> tasks) =>
        _onTrial.UnionWith(tasks.Where(LeaderTrials.Holds).Select(task => task.Id));

    private void TellWaiting(int reports)
    {
        DispatcherInstruments.WaitingReports.Add(reports - _toldWaiting);
        _toldWaiting = reports;
    }

    private static TimeSpan GatheringOf(int nodes)
    {
        var wanted = GatheringForEachNode * nodes;
        return wanted < ShortestGathering ? ShortestGathering : wanted > LongestGathering ? LongestGathering : wanted;
    }

    /// <summary>An empty report asks whether this manager leads: exclusive tasks go on by the answer.</summary>
    private static bool IsQuestion(Reported item) => item.Report.Updates.IsEmpty;

    /// <summary>While its row calls it lost, its exclusive tasks may be replaced.</summary>
    private bool MayRunOn(NodeId node) =>
        context.Store.Current.Node(node) is { IsDown: false };

    /// <summary>
    /// A quorum knows of no later leader at this moment: had there been one, the state here would be as new, and this
    /// leadership would be cancelled.
    /// </summary>
    private async Task UntilLeadingAsync(CancellationToken ct)
    {
        for (var failures = 1; ; failures++)
        {
            try
            {
                await context.Proposer.ReadBarrierAsync(ct);
                ct.ThrowIfCancellationRequested();
                return;
            }
            catch (ProposalException e) when (e.Failure != ProposalFailure.ShuttingDown)
            {
                await Task.Delay(Retry.Delay(failures, chance: 0), context.Time, ct);
            }
        }
    }

    private List<Reported> TakeBatch()
    {
        var batch = new List<Reported>();
        var updates = 0;
        while (updates < BatchLimit && _queue.Reader.TryRead(out var item))
        {
            batch.Add(item);
            updates += item.Report.Updates.Length;
        }
        return batch;
    }

    private async Task WriteAsync(List<Reported> batch, CancellationToken ct)
    {
        var reports = from item in batch
                      from update in item.Report.Updates
                      select new ReportedStatus(item.Session.Node, update);
        foreach (var part in reports.Chunk(TransactionLimit))
            await WriteAsync([.. part], ct);
    }

    private async Task WriteAsync(List<ReportedStatus> reports, CancellationToken ct)
    {
        var (limit, failures) = (TransactionLimit, 0);
        while (true)
        {
            var state = context.Store.Current;
            var changes = StatusDecision.Decide(state, reports, context.Now);
            if (changes.IsEmpty)
                return;
            TrackTrials(changes.Select(change => change.Value).OfType<ServiceTask>());
            // What was accepted is not decided again, so the next round has the rest; after a refusal it has the same.
            var part = changes.Length <= limit ? changes : changes[..limit];
            var (accepted, failure) = await ProposeAsync(part, ct);
            if (accepted)
                DispatcherInstruments.CountStatuses(state, part);
            if (accepted && part.Length == changes.Length)
                return;
            switch (failure)
            {
                case ProposalFailure.TooLarge when part.Length == 1:
                    LogTooLarge(logger, part[0].Key);
                    reports.RemoveAll(report => report.Update.TaskId.Value == part[0].Key);
                    break;
                case ProposalFailure.TooLarge:
                    limit = part.Length / 2;
                    break;
                case not null:
                    await Task.Delay(Retry.Delay(++failures, chance: 0), context.Time, ct);
                    break;
            }
        }
    }

    /// <returns>no failure when the log took it, accepted or refused</returns>
    private async Task<(bool Accepted, ProposalFailure? Failure)> ProposeAsync(
        ImmutableArray<Change> changes, CancellationToken ct)
    {
        try
        {
            var applied = await context.Proposer.ProposeAsync(new Transaction { Changes = changes }, ct);
            return (applied.Accepted, null);
        }
        catch (ProposalException e) when (e.Failure != ProposalFailure.ShuttingDown)
        {
            LogRetry(logger, changes.Length, e.Message);
            return (false, e.Failure);
        }
    }

    private readonly record struct Reported(NodeSession Session, AgentStatusReport Report);

    [LoggerMessage(LogLevel.Warning, "The status of {Tasks} tasks could not be written, retrying: {Why}")]
    private static partial void LogRetry(ILogger logger, int tasks, string why);

    [LoggerMessage(LogLevel.Error, "Dropped the reported status of task {Task}: it is too large to be written")]
    private static partial void LogTooLarge(ILogger logger, string task);
}

/// <summary>One task's status, and the node that reports it.</summary>
internal readonly record struct ReportedStatus(NodeId Node, TaskStatusUpdate Update);

/// <summary>Turns what agents report into changes of tasks. Pure.</summary>
internal static class StatusDecision
{
    private const int MaxTextLength = 2048;
    private const int MaxPorts = 256;

    /// <param name="state">the tasks as they are</param>
    /// <param name="reports">oldest first</param>
    /// <param name="now">goes into the changed rows</param>
    public static ImmutableArray<Change> Decide(
        StateSnapshot state, IEnumerable<ReportedStatus> reports, DateTimeOffset now)
    {
        var changed = new SortedDictionary<string, ServiceTask>(StringComparer.Ordinal);
        foreach (var report in reports)
        {
            var id = report.Update.TaskId;
            var task = id.Value is null ? null : changed.GetValueOrDefault(id.Value) ?? state.Task(id);
            if (task is null || task.NodeId != report.Node)
                continue;
            var status = LeaderTrials.Apply(state, task, Limited(report.Update.Status, state.Level), now);
            if (GoesBeyond(task.Status, status))
                changed[task.Key] = task with
                {
                    Status = status,
                    PromotionIndex = Primaries.PromotionIndexAfter(state, task, status),
                    Meta = task.Meta.Touched(now),
                    RunningSince = task.RunningSince
                        ?? (status.State == TaskState.Running && state.Level >= Formats.Lifecycle ? now : null),
                };
        }
        // Volumes first: if the changes are split, no status is stored before its consequences.
        return [.. VolumeProgress.After(state, changed.Values, now), .. changed.Values.Select(Change.Update)];
    }

    /// <summary>Observed state only grows; within a state the newer word counts; an end is final.</summary>
    private static bool GoesBeyond(TaskStatus known, TaskStatus reported)
    {
        if (!AgentsMaySay(reported.State) || known.State < TaskState.Assigned)
            return false;
        if (reported.State != known.State)
            return reported.State > known.State && !known.State.IsTerminal();
        return !known.State.IsTerminal()
            && reported.Timestamp >= known.Timestamp
            && !Canonical.Same(reported, known);
    }

    /// <summary>Before and after that only managers write, but for a task that its node has given up.</summary>
    private static bool AgentsMaySay(TaskState state) =>
        state is (>= TaskState.Accepted and <= TaskState.Rejected) or TaskState.Orphaned && Enum.IsDefined(state);

    /// <param name="level">an older manager has no place for a notice</param>
    private static TaskStatus Limited(TaskStatus status, int level) => status with
    {
        Notice = level < Formats.Images ? "" : Limited(status.Notice),
        Suspension = level < Formats.DataSafety || status.Suspension is not { } suspension
            ? null
            : suspension with { WasKilled = suspension.WasKilled && level >= Formats.Version05 },
        IsRestarting = level >= Formats.DataSafety && status.IsRestarting,
        IsPrimary = level >= Formats.DataSafety && status.IsPrimary,
        Restarts = level < Formats.DataSafety ? 0 : status.Restarts,
        ImageVolumes = level < Formats.DataSafety || status.ImageVolumes.IsEmpty
            ? []
            : [.. status.ImageVolumes.Take(ImageVolumes.MaxPaths).Select(Limited)],
        Message = Limited(status.Message),
        Error = Limited(status.Error),
        StoredDetails = level < Formats.Version05 ? null : Limited(status.StoredDetails),
        StoredTrial = level < Formats.Version05 || !Enum.IsDefined(status.StoredTrial) ? default : status.StoredTrial,
        OutOfMemoryAt = level < Formats.Version05 ? null : status.OutOfMemoryAt,
        AwaitsLongRequest = level >= Formats.Version05 && status.AwaitsLongRequest,
        HasUnappliedUploads = level >= Formats.Version05 && status.HasUnappliedUploads,
        Ports = status.Ports.Length <= MaxPorts ? status.Ports : status.Ports[..MaxPorts],
        Containers = level < Formats.Pods || status.Containers.IsEmpty ? [] :
        [
            .. status.Containers.Where(one => Enum.IsDefined(one.State)).Take(TaskContainers.MaxPodContainers)
                .Select(one => one with { Name = Limited(one.Name), ContainerId = Limited(one.ContainerId) }),
        ],
        Detected = level < Formats.Gateway || status.Detected is not { } detected ? null : new DetectedPorts
        {
            Exposed = IsPort(detected.Exposed) ? detected.Exposed : 0,
            Listening = [.. detected.Listening.Where(IsPort).Take(DetectedPorts.MaxListening)],
        },
    };

    private static TaskError? Limited(TaskError? details) => details is null ? null : details with
    {
        Kind = Enum.IsDefined(details.Kind) ? details.Kind : TaskErrorKind.Other,
        Container = Limited(details.Container),
        HostPath = Limited(details.HostPath),
    };

    private static bool IsPort(int number) => number is > 0 and <= ushort.MaxValue;

    private static string Limited(string text)
    {
        if (text.Length <= MaxTextLength)
            return text;
        return text[..(char.IsHighSurrogate(text[MaxTextLength - 1]) ? MaxTextLength - 1 : MaxTextLength)];
    }
}
