using System.Buffers;
using Microsoft.Extensions.Logging;
using Orchestrator.Core.Primitives;
using Orchestrator.Raft.Algorithm;
using Orchestrator.Raft.Log;

namespace Orchestrator.Raft;

/// <summary>One Raft member: its lifecycle, and the entry point for proposals, operations and peers.</summary>
/// <remarks><see cref="NodeLoop"/> does the work. Any disk or state machine exception is fatal.</remarks>
public sealed partial class RaftNode : IProposer, IAsyncDisposable
{
    private static readonly TimeSpan RotationTimeout = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan RotationPoll = TimeSpan.FromMilliseconds(100);

    private readonly NodeLoopContext _context;
    private readonly NodeLoop _loop;
    private readonly CancellationTokenSource _disposing = new();
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile Exception? _failure;
    private int _started;
    private int _disposed;

    private RaftNode(NodeLoopContext context)
    {
        _context = context;
        _loop = new NodeLoop(context);
    }

    public MemberStatus Status => _context.StatusPublisher.Current;

    public ulong AppliedIndex => _context.AppliedIndex;

    public TimeProvider Time => _context.Time;

    public TimeSpan TransferTimeout => 3 * _context.Options.Election;

    /// <summary>Restores the latest snapshot. Later entries are applied once the group confirms them.</summary>
    /// <remarks>Blocks; call it before serving.</remarks>
    /// <exception cref="LogException">in use, other version, corrupt, another node's, or the disk fails</exception>
    /// <exception cref="ArgumentException">the options are invalid</exception>
    public static RaftNode Open(RaftNodeOptions options, RaftContext context)
    {
        options.Validate();
        var directory = Path.TrimEndingDirectorySeparator(Path.GetFullPath(options.Directory));
        var opened = NodeOpener.Open(options with { Directory = directory }, context);
        var node = new RaftNode(opened);
        LogOpened(context.Logger, directory, opened.Self, opened.Start.Position.Index, opened.Core.LastPosition.Index);
        return node;
    }

    /// <summary>Works on any member. The command is retried across leader changes and applied at most once.</summary>
    /// <remarks>Keep the bytes unchanged until it returns, and forever if cancelled: it may still be applied.</remarks>
    public ValueTask<Applied> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken ct) =>
        ProposeAsync(command, fenceTerm: 0, ct);

    /// <param name="fenceTerm">the command is rejected if it reaches the log in another term; 0: any term</param>
    /// <exception cref="ProposalException">the command may or may not be applied later: the message says so</exception>
    internal ValueTask<Applied> ProposeAsync(ReadOnlyMemory<byte> command, ulong fenceTerm, CancellationToken ct) =>
        new(_context.Inbox.ProposeAsync(new Proposal(command, fenceTerm, ct), ct));

    /// <summary>Works on any member: waits until the local state has reached a quorum-confirmed read index.</summary>
    /// <exception cref="ProposalException">there is no leader, or the request timed out</exception>
    public ValueTask ReadBarrierAsync(CancellationToken ct) =>
        new(_context.Inbox.RequestAsync(new NodeRequest.Read(ct), ct));

    /// <summary>Completes when all earlier commits are applied locally. The loop must be running.</summary>
    /// <exception cref="LogException">the disk failed or an entry cannot be applied</exception>
    /// <exception cref="ProposalException">there is no leader, or the request timed out</exception>
    public async Task ReadyAsync(CancellationToken ct)
    {
        try
        {
            await ReadBarrierAsync(ct);
        }
        catch (ProposalException) when (_failure is LogException failure)
        {
            throw new LogException(failure.Failure, failure.Message, failure);
        }
    }

    /// <summary>Loads this member's whole log into an empty state machine. After a restart, only a leader can confirm
    /// the entries after the snapshot, so the result may contain entries that are never committed.</summary>
    /// <exception cref="ProposalException">the node is stopping</exception>
    /// <exception cref="LogException">an entry cannot be applied</exception>
    public async Task ReadUncommittedAsync(IStateMachine machine, CancellationToken ct)
    {
        (Action<IBufferWriter<byte>> Write, ulong Index, ImmutableArray<LogEntry> Entries) captured = default;
        await CallAsync(
            core => captured = (_context.State.CaptureSnapshot(), AppliedIndex, core.EntriesAfter(AppliedIndex)), ct);
        var (snapshot, copy) = (new ArrayBufferWriter<byte>(), new ReplicatedState(machine));
        captured.Write!(snapshot);
        copy.ReadSnapshot(captured.Index, snapshot.WrittenMemory)();
        foreach (var entry in captured.Entries)
            copy.Apply(entry);
    }

    public DateTimeOffset KeysChangedAt => _context.Disk.Keys.ChangedAt;

    /// <summary>Rotates the log's key, or finishes a rotation in progress. Waits until the old key is unused.</summary>
    /// <exception cref="ProposalException">no leader, or a timeout. The new key may be in use, and the old one is
    /// deleted after later snapshots</exception>
    /// <exception cref="LogException">the disk failed</exception>
    public async Task RotateKeyAsync(CancellationToken ct)
    {
        _context.Inbox.ThrowIfClosed();
        await _context.Disk.RotateKeyAsync().WaitAsync(ct);
        var start = Time.GetTimestamp();
        while (_context.Disk.Keys.HasOld)
        {
            if (Time.GetElapsedTime(start) > RotationTimeout)
                throw new ProposalException(ProposalFailure.Overloaded, "the new key is in use, but files encrypted "
                    + $"with the old key still exist after {RotationTimeout.TotalSeconds:0} s: they will be deleted "
                    + "after the next snapshots");
            // A new snapshot needs a new entry, so propose a no-op.
            await ProposeAsync(default, CommandEnvelope.NoTerm, ct);
            await Task.Delay(RotationPoll, Time, ct);
        }
    }

    /// <summary>Returns the current leadership or waits for the next; null when the node stops.</summary>
    public Task<Leadership?> AwaitLeadershipAsync(CancellationToken ct) =>
        _context.StatusPublisher.AwaitLeadershipAsync(ct);

    /// <summary>The status now, and after each change of leader or members. A slow reader skips some.</summary>
    public IAsyncEnumerable<MemberStatus> WatchAsync(CancellationToken ct) => _context.StatusPublisher.WatchAsync(ct);

    /// <summary>Waits until a status of <see cref="WatchAsync"/> meets the condition.</summary>
    public async Task<WaitResult> WaitAsync(Func<MemberStatus, bool> condition, TimeSpan limit, CancellationToken ct)
    {
        using var deadline = new Deadline(limit, Time, ct);
        try
        {
            await foreach (var status in WatchAsync(deadline.Token))
                if (condition(status))
                    return WaitResult.Met;
            return WaitResult.NodeStopped;
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            return WaitResult.TimedOut;
        }
    }

    /// <summary>Call only within <see cref="ChangeAsync"/> and <see cref="CallAsync"/>.</summary>
    internal bool IsReachable(MemberId member) => _context.IsReachable(member);

    /// <summary>Delivers a peer's message, waiting while the inbox is full.</summary>
    public ValueTask ReceiveAsync(Message message, int bytes, CancellationToken ct) =>
        _context.Inbox.ReceiveAsync(message, bytes, ct);

    /// <param name="propose">runs on the loop; may throw <see cref="MembershipException"/></param>
    internal Task ChangeAsync(Func<RaftCore, LogPosition> propose, CancellationToken ct) =>
        _context.Inbox.RequestAsync(new NodeRequest.Change(propose, ct), ct);

    /// <param name="action">runs on the loop; may throw <see cref="MembershipException"/></param>
    internal Task CallAsync(Action<RaftCore> action, CancellationToken ct) =>
        _context.Inbox.RequestAsync(new NodeRequest.Call(action, ct), ct);

    /// <summary>Runs the loop until cancelled; throws on a fatal error. Call it once.</summary>
    /// <exception cref="LogException">the disk failed or an entry cannot be applied: end the process</exception>
    public async Task RunAsync(CancellationToken ct)
    {
        Invariant.Require(Interlocked.Exchange(ref _started, 1) == 0, "the loop runs once");
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct, _disposing.Token);
        try
        {
            await _loop.RunAsync(stop.Token);
        }
        catch (Exception e)
        {
            _failure = e;
            LogFatal(_context.Dependencies.Logger, e);
            await CloseAsync($"the manager is stopping: {e.Message}");
            throw;
        }
        finally
        {
            await CloseAsync("the manager is shutting down");
            _ended.TrySetResult();
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _disposed, 1) != 0)
            return;
        await _disposing.CancelAsync();
        if (Interlocked.Exchange(ref _started, 1) == 0)
            _ended.SetResult();
        await _ended.Task;
        await CloseAsync("the manager is shutting down");
        // A thread that hangs in a disk call keeps the files and the lock until the process ends.
        await _context.Disk.DisposeAsync().AsTask().WaitAsync(_context.Options.StopGrace, Time, CancellationToken.None)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _disposing.Dispose();
    }

    private async Task CloseAsync(string reason)
    {
        _context.Inbox.Close(reason);
        _context.StatusPublisher.Close();
        await _loop.CloseAsync(reason);
    }

    [LoggerMessage(LogLevel.Information,
        "Raft log opened in {Directory} as member {Member}: snapshot at index {Snapshot}, last index {Last}")]
    private static partial void LogOpened(ILogger log, string directory, MemberId member, ulong snapshot, ulong last);

    [LoggerMessage(LogLevel.Critical, "the Raft log failed: the manager is stopping")]
    private static partial void LogFatal(ILogger log, Exception e);
}

public enum WaitResult
{
    Met,
    TimedOut,
    NodeStopped,
}
