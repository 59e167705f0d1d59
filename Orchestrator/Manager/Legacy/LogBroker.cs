using System.Collections.Concurrent;
using Orchestrator.Manager.Sessions;
using Orchestrator.Manager.Sessions.Logs;

namespace Orchestrator.Manager.Legacy;

/// <summary>Reads logs through the agents' sessions at the leader, for version 0.2, which has no streams.</summary>
internal sealed class LogBroker(DispatchingContext context, SessionTable sessions)
{
    private const string Unavailable = "its node is not available";

    /// <summary>After an election, nodes need time to connect to the new leader.</summary>
    private static readonly TimeSpan SessionTimeout = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(10);

    private readonly ConcurrentDictionary<string, PendingLog> _pending = new(StringComparer.Ordinal);

    public int PendingCount => _pending.Count;

    /// <summary>The tasks' lines, ordered by time. A line of <see cref="LogStream.System"/> reports a gap. Ending the
    /// enumeration early cancels the agents' requests.</summary>
    public IAsyncEnumerable<LogLine> ReadAsync(
        ILookup<NodeId, TaskId> tasks, LogOptions options, CancellationToken ct) =>
        LogMerge.ReadAsync(tasks, options.Follow, (log, stop) => ReadNodeAsync(log, options, stop), context.Time, ct);

    /// <summary>Serves the upload that an agent opens for a request. Only one upload is accepted.</summary>
    /// <returns>false when this node has no such request</returns>
    /// <exception cref="InvalidDataException">the upload is malformed</exception>
    public async Task<bool> TryReceiveAsync(string requestId, NodeId node, Stream input, CancellationToken ct)
    {
        if (!_pending.TryGetValue(requestId, out var pending) || pending.Log.Node != node
            || !pending.Opened.TrySetResult())
            return false;
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(ct, pending.Lifetime);
        var isComplete = false;
        try
        {
            isComplete = await pending.Log.ReceiveAsync(input, linked.Token);
            return true;
        }
        finally
        {
            pending.Done.SetResult(isComplete);
        }
    }

    private async Task<string> ReadNodeAsync(NodeLog log, LogOptions options, CancellationToken stop)
    {
        var id = context.Ids.Next();
        var pending = _pending[id] = new PendingLog(log, stop);
        var gapReason = NodeLog.Truncated;
        try
        {
            return gapReason = await RequestAsync(id, pending, options);
        }
        finally
        {
            _pending.TryRemove(id, out _);
            if (gapReason.Length > 0)
                sessions.Find(log.Node)?.TrySend(new LogCancel { RequestId = id });
        }
    }

    /// <returns>why the log is incomplete; empty when it is complete</returns>
    private async Task<string> RequestAsync(string id, PendingLog pending, LogOptions options)
    {
        var (log, stop) = pending;
        var mayConnect = context.Store.Current.Node(log.Node) is { IsDown: false };
        var session = await sessions.FindAsync(log.Node, mayConnect ? SessionTimeout : TimeSpan.Zero, stop);
        var request = new LogRequest { RequestId = id, Tasks = log.Tasks, Options = options };
        if (session is null || !session.TrySend(request))
            return Unavailable;
        using var timer = CancellationTokenSource.CreateLinkedTokenSource(stop);
        var first = await Task.WhenAny(
            pending.Opened.Task, session.Closed, Task.Delay(ResponseTimeout, context.Time, timer.Token));
        await timer.CancelAsync();
        stop.ThrowIfCancellationRequested();
        if (pending.Opened.TrySetCanceled(CancellationToken.None))
            return first == session.Closed ? Unavailable : "its node is not responding";
        return await pending.Done.Task.WaitAsync(stop) ? "" : NodeLog.Truncated;
    }

    private sealed record PendingLog(NodeLog Log, CancellationToken Lifetime)
    {
        public TaskCompletionSource Opened { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        /// <summary>Whether the upload was complete.</summary>
        public TaskCompletionSource<bool> Done { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
