using System.IO.Pipelines;
using Microsoft.Extensions.Logging;
using Orchestrator.Control.Usage;
using Orchestrator.Manager.Sessions.Networks;
using Orchestrator.Manager.Upgrades;

namespace Orchestrator.Manager.Sessions;

/// <summary>The manager side of the agent protocol, like SwarmKit's dispatcher. Each agent has a session, which sends
/// pending changes when it is woken. An instance runs once, and serves agents for one leadership term.</summary>
public sealed class Dispatcher
{
    /// <summary>A node takes about 50 ms to apply a change, however small it is.</summary>
    private static readonly TimeSpan BatchDelay = TimeSpan.FromMilliseconds(50);

    private readonly DispatchingContext _context; // the store, the clock and the facts about this leadership
    private readonly SessionsContext _shared; // the state that all sessions share
    private readonly LivenessLoop _liveness;
    private readonly DataPathMonitor _dataPathMonitor; // probes whether down nodes still respond on the overlay
    private readonly AssignmentPacer _assignmentPacer; // rate-limits task assignments during a large scale-up
    private readonly ILogger _logger;
    private readonly Signal _routesChanged;
    private readonly Signal _cutoverInProgress; // a domain is moving from one service to another
    private readonly Lock _publishing = new();

    public Dispatcher(DispatchingContext context, ILogger logger)
    {
        _context = context;
        _logger = logger;
        _assignmentPacer = new AssignmentPacer(context.Time);
        _routesChanged = new Signal(context.Time);
        _cutoverInProgress = new Signal(context.Time);
        var sessions = new SessionTable(context.Time);
        _shared = new SessionsContext(context, sessions, new StatusIntake(context, logger), new NodeWriter(context));
        StandaloneAddresses = new StandaloneAddresses(context, logger);
        DeletedVolumes = new DeletedVolumeRecords(context.Store, context.Proposer, context.Time, context.Ids);
        Clones = new CloneGuard(_shared);
        _liveness = new LivenessLoop(context, sessions, _shared.Nodes, logger)
        {
            AfterCheck = ct => Task.WhenAll(StandaloneAddresses.ReleaseLostAsync(ct), Clones.ClearExpiredAsync(ct)),
        };
        _dataPathMonitor = new DataPathMonitor(context, _shared.Nodes);
        Enrollment = new NodeEnrollment(context, _shared.Nodes, logger);
    }

    /// <summary>Handles node joins, certificate renewals and leaves.</summary>
    internal NodeEnrollment Enrollment { get; }

    /// <summary>Allocates the IP addresses of containers that are started with <c>docker run</c>.</summary>
    internal StandaloneAddresses StandaloneAddresses { get; }

    internal DeletedVolumeRecords DeletedVolumes { get; }

    /// <summary>Rejects a second host that connects with a node's identity.</summary>
    internal CloneGuard Clones { get; }

    /// <summary>Cancelled while <see cref="RunAsync"/> is not running.</summary>
    internal CancellationToken Lifetime { get; private set; } = new(canceled: true);

    public UsageSnapshot Usage => _shared.Usage.Current;

    internal StatusConfirmations Confirmations => _shared.Confirmations;

    /// <summary>Runs until cancelled, or until one of its loops fails; every session is closed then.</summary>
    public async Task RunAsync(CancellationToken ct)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var first = RouteTable.Of(_context.Store.Current);
        _shared.DelayedStops.Begin(before: null, first); // a task stops only after the nodes stop routing to it
        SetTable(first);
        Lifetime = stop.Token;
        Task[] loops =
        [
            WatchAsync(first, stop.Token), BroadcastAsync(first.Routes, stop.Token),
            _shared.DelayedStops.RunAsync(stop.Token), _shared.Statuses.RunAsync(stop.Token),
            OnceMigratedAsync(_liveness.RunAsync), OnceMigratedAsync(_dataPathMonitor.RunAsync),
            ExpireCutoversAsync(stop.Token),
            _shared.Usage.RunAsync(stop.Token), _assignmentPacer.RunAsync(_shared.Sessions, stop.Token),
        ];
        try
        {
            await await Task.WhenAny(loops);
        }
        finally
        {
            // First, so that the agents connect to the next leader as early as possible.
            _shared.Sessions.Stop("this manager is no longer the leader");
            await stop.CancelAndWaitAsync(loops);
        }

        async Task OnceMigratedAsync(Func<CancellationToken, Task> loop)
        {
            await _shared.Migrated.Task.WaitAsync(stop.Token);
            await loop(stop.Token);
        }
    }

    /// <returns>null if the node has no session</returns>
    internal string? ConnectedVersionOf(NodeId node) => _shared.Sessions.Find(node)?.Hello?.Description.DaemonVersion;

    /// <summary>The nodes that have not acknowledged the routes and access rules of that state, or a later one.
    /// </summary>
    /// <remarks>Wakes their sessions, because one that no change has affected has not seen the newer states.</remarks>
    internal ImmutableArray<NodeId> NodesBehind(ulong index)
    {
        ImmutableArray<NodeId> behind =
        [
            .. from node in _shared.State.Nodes.Values
               where node.Description.Networking is not null
               where (_shared.Sessions.Find(node.Id)?.Networks.AppliedIndex ?? 0) < index
               select node.Id,
        ];
        _shared.Sessions.Wake(behind);
        return behind;
    }

    /// <summary>Sends the changed <see cref="DispatchingContext.ManagerAddresses"/> to the agents.</summary>
    public void ManagersChanged() => _shared.Sessions.Wake(_shared.Sessions.Nodes);

    /// <returns>true if all messages were sent, false if the streams were abandoned</returns>
    internal async Task<bool> ServeAsync(
        NodeId node, string agentIp, PipeReader input, Stream output, CancellationToken ct)
    {
        var session = _shared.Sessions.Open(node, agentIp);
        DispatcherInstruments.Sessions.Add(1);
        try
        {
            return await new SessionRunner(session, _shared, _logger).RunAsync(input, output, ct);
        }
        finally
        {
            DispatcherInstruments.Sessions.Add(-1);
        }
    }

    /// <summary>Asks the agent to open a stream (logs, exec) to a manager. Does not wait for a session.</summary>
    internal DialBackOutcome SendDialBack(NodeId node, DialBackMessage dialBack)
    {
        if (_shared.Sessions.Find(node) is not { IsStarted: true, Hello: { } hello } session)
            return _context.Store.Current.Node(node) is { IsDown: false }
                ? DialBackOutcome.NoSession
                : DialBackOutcome.NodeDown;
        if (!hello.SupportsStreams)
            return DialBackOutcome.Unsupported;
        return session.TrySend(dialBack) ? DialBackOutcome.Sent : DialBackOutcome.NoSession;
    }

    internal async Task LeaveAsync(NodeId node, CancellationToken ct)
    {
        if (_shared.Sessions.Find(node) is { } session)
            _shared.Sessions.Remove(session, "the node is leaving");
        await Enrollment.LeaveAsync(node, ct);
    }

    private async Task WatchAsync(RouteTable before, CancellationToken ct)
    {
        await foreach (var change in _context.Store.WatchAsync(before.State.Index, ct))
        {
            var next = Publish(change.Snapshot);
            if (!ReferenceEquals(before.State.Nodes, change.Snapshot.Nodes))
            {
                _liveness.NodesChanged();
                _dataPathMonitor.NodesChanged();
            }
            var affected = AffectedNodes.Of(before.State, change, onNewTask: _assignmentPacer.Add); // null: all
            await _shared.Sessions.WakeInBatchesAsync(affected ?? _shared.Sessions.Nodes);
            before = next;
        }
    }

    /// <summary>Builds the next route table, and delays the stops of the tasks that lose their traffic.</summary>
    /// <param name="state">null if only time has passed</param>
    private RouteTable Publish(StateSnapshot? state)
    {
        lock (_publishing)
        {
            var before = _shared.Table;
            var next = before.After(state ?? before.State, _context.Now);
            _shared.DelayedStops.Begin(before, next);
            SetTable(next);
            if (next.Version != before.Version)
                _routesChanged.Set();
            if (!next.Cutovers.IsEmpty)
                _cutoverInProgress.Set();
            return next;
        }
    }

    private void SetTable(RouteTable table)
    {
        _shared.Table = table;
        if (MigrationBarrier.IsOpen(table.State))
            _shared.Migrated.TrySetResult();
    }

    /// <summary>Rebuilds the route table periodically during a domain's cutover, to detect its timeout.</summary>
    private async Task ExpireCutoversAsync(CancellationToken ct)
    {
        while (true)
        {
            await _cutoverInProgress.WaitAsync(ct);
            await Task.Delay(BatchDelay, _context.Time, ct);
            Publish(state: null);
        }
    }

    /// <summary>Sends network changes to the nodes: the first at once, and those that follow in batches.</summary>
    /// <param name="sent">the routes last sent; not a route table, which would keep an old state in memory</param>
    private async Task BroadcastAsync(Routes sent, CancellationToken ct)
    {
        while (true)
        {
            await _routesChanged.WaitAsync(ct);
            var next = _shared.Table;
            var impact = new RouteImpact(sent, next);
            await _shared.Sessions.WakeInBatchesAsync(_shared.Sessions.Nodes.Where(impact.Affects).ToHashSet());
            sent = next.Routes;
            await Task.Delay(BatchDelay, _context.Time, ct);
        }
    }
}
