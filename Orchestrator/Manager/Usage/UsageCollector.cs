using System.Collections.Concurrent;
using Orchestrator.Control.Usage;
using Orchestrator.Manager.Sessions;

namespace Orchestrator.Manager.Usage;

/// <summary>Aggregates the nodes' usage reports into snapshots in the background, so sessions never block.</summary>
internal sealed class UsageCollector
{
    private const int SnapshotsPerPeriod = 5;

    private static readonly TimeSpan MinInterval = TimeSpan.FromSeconds(1);

    private readonly DispatchingContext _context;
    private readonly SessionTable _sessions;
    private readonly UsageAggregator _aggregator;
    private readonly ConcurrentDictionary<NodeId, ReceivedUsage> _inbox = new();
    private readonly Signal _received;
    private readonly long _started;
    private volatile UsageSnapshot _current;

    public UsageCollector(DispatchingContext context, SessionTable sessions)
    {
        (_context, _sessions, _started) = (context, sessions, context.Time.GetTimestamp());
        _received = new Signal(context.Time);
        _aggregator = new UsageAggregator(context.Store.Current);
        _current = new UsageSnapshot { At = context.Now, Period = _aggregator.Period };
    }

    public UsageSnapshot Current => _current;

    private TimeSpan Elapsed => _context.Time.GetElapsedTime(_started);

    /// <summary>Replaces the node's previous report if that has not been processed yet.</summary>
    public void Add(NodeId node, UsageReport report)
    {
        _inbox[node] = new(node, UsageValidation.Check(report, node, _context.Store.Current), _context.Now, Elapsed);
        _received.Set();
    }

    public async Task RunAsync(CancellationToken ct)
    {
        var nextSnapshotAt = TimeSpan.Zero;
        while (true)
        {
            var period = _current.Period;
            var interval = TimeSpans.Max(period / SnapshotsPerPeriod, MinInterval);
            await _received.WaitAsync(period + interval, ct);
            var delay = nextSnapshotAt - Elapsed;
            if (delay > TimeSpan.Zero)
                await Task.Delay(delay, _context.Time, ct);
            nextSnapshotAt = Elapsed + interval;
            foreach (var (node, _) in _inbox)
                if (_inbox.TryRemove(node, out var received))
                    _aggregator.Add(received);
            _current = _aggregator.Snapshot(_context.Store.Current, _context.Now, Elapsed);
            if (_current.Period != period) // the sessions must send the new reporting period to their nodes
                await _sessions.WakeInBatchesAsync(_sessions.Nodes);
        }
    }
}
