using System.Threading.Channels;
using Microsoft.Extensions.Logging;
using Orchestrator.Control.Safety;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Names;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Manager.Sessions;

/// <summary>Stores the agents' task status reports, like SwarmKit's dispatcher. The first report is written at once.
/// Those that arrive during or soon after a write form one batch, so a busier cluster gets larger batches at about the
/// same cost.</summary>
internal sealed partial class StatusIntake(DispatchingContext context, ILogger logger)
{
    /// <summary>When this many reports are queued, sessions stop reading, which blocks the agents.</summary>
    private const int QueueLimit = 1024;

    private const int MaxUpdatesPerBatch = 4096;
    private const int MaxUpdatesPerLogEntry = 1024;

    /// <summary>The minimum interval between batches. Users do not notice this delay.</summary>
    private static readonly TimeSpan MinInterval = TimeSpan.FromMilliseconds(25);
    private static readonly TimeSpan MaxInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>Scales the interval, so that a large cluster writes no more often than a small one.</summary>
    private static readonly TimeSpan IntervalPerNode = TimeSpan.FromMilliseconds(0.1);

    private static readonly TimeSpan MinReadyPoll = TimeSpan.FromMilliseconds(250);

    private static readonly Backoff Retry = new(TimeSpan.FromMilliseconds(20), TimeSpan.FromSeconds(1));

    private readonly Channel<QueuedReport> _queue =
        Channel.CreateBounded<QueuedReport>(new BoundedChannelOptions(QueueLimit) { SingleReader = true });

    /// <summary>Running tasks, stored as starting until their min-ready period (minReadySeconds) ends.</summary>
    private readonly HashSet<TaskId> _awaitingMinReady = [];

    private int _queueGauge;

    /// <summary>Queues a report. It is acknowledged once it is durable.</summary>
    public ValueTask AddAsync(NodeSession session, AgentStatusReport report, CancellationToken ct) =>
        _queue.Writer.WriteAsync(new QueuedReport(session, report), ct);

    public async Task RunAsync(CancellationToken ct)
    {
        try
        {
            TrackMinReady(context.Store.Current.Tasks.Values);
            var interval = Task.CompletedTask;
            while (await WaitForReportsAsync(ct))
            {
                await interval;
                var batch = TakeBatch();
                interval = Task.Delay(IntervalOf(context.Store.Current.Nodes.Count), context.Time, ct);
                SetQueueGauge(batch.Count + _queue.Reader.Count);
                await WriteAsync(batch, ct);
                SetQueueGauge(_queue.Reader.Count);
                if (batch.Any(IsLeaseRenewal))
                    await ConfirmLeadershipAsync(ct);
                Acknowledge(batch);
            }
        }
        finally
        {
            SetQueueGauge(0);
        }
    }

    /// <summary>Acknowledges each session's last report, which covers its earlier ones.</summary>
    private void Acknowledge(List<QueuedReport> batch)
    {
        var acknowledged = batch.Where(item => !IsLeaseRenewal(item) || MayRenewLease(item.Session.Node));
        foreach (var last in acknowledged.GroupBy(item => item.Session).Select(group => group.Last()))
            last.Session.TrySend(new StatusAck { Number = last.Report.Number });
    }

    /// <summary>While it waits, replays the "running" report of each task in <see cref="_awaitingMinReady"/>, which is
    /// stored once the period has ended. A separate loop could overwrite newer reports.</summary>
    private async Task<bool> WaitForReportsAsync(CancellationToken ct)
    {
        var arrival = _queue.Reader.WaitToReadAsync(ct).AsTask();
        while (_awaitingMinReady.Count > 0)
        {
            var state = context.Store.Current;
            _awaitingMinReady.RemoveWhere(id => !LeaderMinReady.AwaitsMinReady(state.Task(id)));
            await WriteAsync(_awaitingMinReady.Select(id => LeaderMinReady.ReportOf(state.Task(id)!)).ToList(), ct);
            ct.ThrowIfCancellationRequested();
            if (await Task.WhenAny(arrival, Task.Delay(MinReadyPoll, context.Time, ct)) == arrival)
                break;
        }
        return await arrival;
    }

    private void TrackMinReady(IEnumerable<ServiceTask> tasks) =>
        _awaitingMinReady.UnionWith(tasks.Where(LeaderMinReady.AwaitsMinReady).Select(task => task.Id));

    private void SetQueueGauge(int reports)
    {
        DispatcherInstruments.WaitingReports.Add(reports - _queueGauge);
        _queueGauge = reports;
    }

    private static TimeSpan IntervalOf(int nodes) =>
        TimeSpan.FromTicks(Math.Clamp((IntervalPerNode * nodes).Ticks, MinInterval.Ticks, MaxInterval.Ticks));

    /// <summary>An empty report renews the node's lease, which it needs to run exclusive (singleton) tasks.</summary>
    private static bool IsLeaseRenewal(QueuedReport item) => item.Report.Updates.IsEmpty;

    /// <summary>No lease for a node that is marked down, because its exclusive tasks may be replaced.</summary>
    private bool MayRenewLease(NodeId node) => context.Store.Current.Node(node) is { IsDown: false };

    /// <summary>Confirms leadership with a quorum. If there is a newer leader, the token is cancelled.</summary>
    private async Task ConfirmLeadershipAsync(CancellationToken ct)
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
                await Task.Delay(Retry.Delay(failures, random: 0), context.Time, ct);
            }
        }
    }

    private List<QueuedReport> TakeBatch()
    {
        var batch = new List<QueuedReport>();
        var updates = 0;
        while (updates < MaxUpdatesPerBatch && _queue.Reader.TryRead(out var item))
        {
            batch.Add(item);
            updates += item.Report.Updates.Length;
        }
        return batch;
    }

    private async Task WriteAsync(List<QueuedReport> batch, CancellationToken ct)
    {
        var reports = from item in batch
                      from update in item.Report.Updates
                      select new ReportedStatus(item.Session.Node, update);
        foreach (var part in reports.Chunk(MaxUpdatesPerLogEntry))
            await WriteAsync([.. part], ct);
    }

    /// <summary>Retries until all are stored. Halves a log entry that is too large, down to a single change.</summary>
    private async Task WriteAsync(List<ReportedStatus> reports, CancellationToken ct)
    {
        var (limit, failures) = (MaxUpdatesPerLogEntry, 0);
        while (true)
        {
            var state = context.Store.Current;
            var changes = StatusDecision.Decide(state, reports, context.Now);
            if (changes.IsEmpty)
                return;
            TrackMinReady(changes.Select(change => change.Value).OfType<ServiceTask>());
            // The next iteration finds no change for the reports that were stored, and retries the others.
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
                    await Task.Delay(Retry.Delay(++failures, random: 0), context.Time, ct);
                    break;
            }
        }
    }

    /// <returns>Failure is null if the entry was committed, whether the store accepted or rejected it</returns>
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

    private readonly record struct QueuedReport(NodeSession Session, AgentStatusReport Report);

    [LoggerMessage(LogLevel.Warning, "The status of {Tasks} tasks could not be written, retrying: {Why}")]
    private static partial void LogRetry(ILogger logger, int tasks, string why);

    [LoggerMessage(LogLevel.Error, "Dropped the reported status of task {Task}: it is too large to be written")]
    private static partial void LogTooLarge(ILogger logger, string task);
}

internal readonly record struct ReportedStatus(NodeId Node, TaskStatusUpdate Update);

/// <summary>Turns the agents' reports into task changes. Pure.</summary>
internal static class StatusDecision
{
    private const int MaxTextLength = 2048;
    private const int MaxPorts = 256;

    /// <param name="reports">oldest first</param>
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
            var status = LeaderMinReady.Apply(state, task, Sanitize(report.Update.Status, state.Format), now);
            // A task that ends before its node confirms the min-ready period must fail the update, even if the report
            // is late. So the terminal status keeps AwaitsMinReady, which is stored as the value WithFallback.
            if (task.Status.AwaitsMinReady && status.State.IsTerminal())
                status = status with { StoredMinReady = MinReadyKind.WithFallback };
            if (Supersedes(task.Status, status))
                changed[task.Key] = task with
                {
                    Status = status,
                    PromotionIndex = Primaries.PromotionIndexAfter(state, task, status),
                    Meta = task.Meta.Touched(now),
                    RunningSince = task.RunningSince
                        ?? (status.State == TaskState.Running && state.Format >= Formats.Lifecycle ? now : null),
                };
        }
        // Volume changes first: if the transaction is split, no status is stored before the changes that it causes.
        return [.. VolumeProgress.After(state, changed.Values, now), .. changed.Values.Select(Change.Update)];
    }

    /// <summary>State only advances. Within a state, the newer report wins. A terminal state is final.</summary>
    private static bool Supersedes(TaskStatus known, TaskStatus reported)
    {
        if (!AgentsMayReport(reported.State) || known.State < TaskState.Assigned)
            return false;
        if (reported.State != known.State)
            return reported.State > known.State && !known.State.IsTerminal();
        return !known.State.IsTerminal()
            && reported.Timestamp >= known.Timestamp
            && !Canonical.Same(reported, known);
    }

    /// <summary>Only managers set the states before Accepted and after Rejected, except for Orphaned.</summary>
    private static bool AgentsMayReport(TaskState state) =>
        state is (>= TaskState.Accepted and <= TaskState.Rejected) or TaskState.Orphaned && Enum.IsDefined(state);

    /// <summary>Truncates long values, and clears each field that is newer than the cluster's schema version.</summary>
    private static TaskStatus Sanitize(TaskStatus status, int format) => status with // Formats names the versions
    {
        Notice = format < Formats.Images ? "" : Sanitize(status.Notice),
        Suspension = format < Formats.DataSafety || status.Suspension is not { } suspension
            ? null
            : suspension with { WasKilled = suspension.WasKilled && format >= Formats.Version05 },
        IsRestarting = format >= Formats.DataSafety && status.IsRestarting,
        IsPrimary = format >= Formats.DataSafety && status.IsPrimary,
        Restarts = format < Formats.DataSafety ? 0 : status.Restarts,
        ImageVolumes = format < Formats.DataSafety || status.ImageVolumes.IsEmpty
            ? []
            : [.. status.ImageVolumes.Take(ImageVolumes.MaxPaths).Select(Sanitize)],
        Message = Sanitize(status.Message),
        Error = Sanitize(status.Error),
        StoredDetails = format < Formats.Version05 ? null : Sanitize(status.StoredDetails),
        StoredMinReady =
            format < Formats.Version05 || !Enum.IsDefined(status.StoredMinReady) ? default : status.StoredMinReady,
        OutOfMemoryAt = format < Formats.Version05 ? null : status.OutOfMemoryAt,
        AwaitsLongRequest = format >= Formats.Version05 && status.AwaitsLongRequest,
        HasUnappliedUploads = format >= Formats.Version05 && status.HasUnappliedUploads,
        Ports = status.Ports.Length <= MaxPorts ? status.Ports : status.Ports[..MaxPorts],
        Containers = format < Formats.Pods || status.Containers.IsEmpty ? [] :
        [
            .. status.Containers.Where(entry => Enum.IsDefined(entry.State)).Take(TaskContainers.MaxPodContainers)
                .Select(entry => entry with { Name = Sanitize(entry.Name), ContainerId = Sanitize(entry.ContainerId) }),
        ],
        Detected = format < Formats.Gateway || status.Detected is not { } detected ? null : new DetectedPorts
        {
            Exposed = IsPort(detected.Exposed) ? detected.Exposed : 0,
            Listening = [.. detected.Listening.Where(IsPort).Take(DetectedPorts.MaxListening)],
        },
    };

    private static TaskError? Sanitize(TaskError? details) => details is null ? null : details with
    {
        Kind = Enum.IsDefined(details.Kind) ? details.Kind : TaskErrorKind.Other,
        Container = Sanitize(details.Container),
        HostPath = Sanitize(details.HostPath),
    };

    private static bool IsPort(int number) => number is > 0 and <= ushort.MaxValue;

    private static string Sanitize(string text)
    {
        if (text.Length <= MaxTextLength)
            return text;
        return text[..(char.IsHighSurrogate(text[MaxTextLength - 1]) ? MaxTextLength - 1 : MaxTextLength)];
    }
}
