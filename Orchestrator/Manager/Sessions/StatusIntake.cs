using System.Threading.Channels;
using Microsoft.Extensions.Logging;

namespace Orchestrator.Manager.Sessions;

/// <summary>Batches and acknowledges the agents' task status reports, like SwarmKit's dispatcher. The first report is
/// written at once. Those that arrive during or soon after a write form one batch, so a busier cluster gets larger
/// batches at about the same cost.</summary>
internal sealed class StatusIntake(DispatchingContext context, ILogger logger)
{
    /// <summary>When this many reports are queued, sessions stop reading, which blocks the agents.</summary>
    private const int QueueLimit = 1024;

    private const int MaxUpdatesPerBatch = 4096;

    /// <summary>The minimum interval between batches. Users do not notice this delay.</summary>
    private static readonly TimeSpan MinInterval = TimeSpan.FromMilliseconds(25);
    private static readonly TimeSpan MaxInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>Scales the interval, so that a large cluster writes no more often than a small one.</summary>
    private static readonly TimeSpan IntervalPerNode = TimeSpan.FromMilliseconds(0.1);

    private readonly Channel<QueuedReport> _queue =
        Channel.CreateBounded<QueuedReport>(new BoundedChannelOptions(QueueLimit) { SingleReader = true });

    private readonly StatusWriter _writer = new(context, logger);
    private int _queueGauge;

    /// <summary>Queues a report. It is acknowledged once it is durable.</summary>
    public ValueTask AddAsync(NodeSession session, AgentStatusReport report, CancellationToken ct) =>
        _queue.Writer.WriteAsync(new QueuedReport(session, report), ct);

    public async Task RunAsync(CancellationToken ct)
    {
        try
        {
            var interval = Task.CompletedTask;
            while (true)
            {
                await _queue.Reader.WaitToReadAsync(ct);
                await interval;
                var batch = TakeBatch();
                interval = Task.Delay(IntervalOf(context.Store.Current.Nodes.Count), context.Time, ct);
                SetQueueGauge(batch.Count + _queue.Reader.Count);
                await _writer.WriteAsync(batch.SelectMany(StatusesOf), ct);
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
                await Task.Delay(StatusWriter.Retry.Delay(failures, random: 0), context.Time, ct);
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

    private static IEnumerable<ReportedStatus> StatusesOf(QueuedReport item) =>
        item.Report.Updates.Select(update => new ReportedStatus(item.Session.Node, update));

    private readonly record struct QueuedReport(NodeSession Session, AgentStatusReport Report);
}
