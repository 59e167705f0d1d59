using System.Buffers;
using System.Collections.Concurrent;
using System.Diagnostics;
using System.Runtime.ExceptionServices;
using Microsoft.Extensions.Logging;
using Orchestrator.Raft.Algorithm;
using Orchestrator.Raft.Log;

namespace Orchestrator.Raft;

/// <summary>
/// Runs storage calls in the background, and reports their completion in a later iteration of the node's loop. Flushes,
/// snapshot writes and snapshot reads have separate queues. Used by the node's loop only.
/// </summary>
/// <param name="parse">parses a snapshot from the leader; see <see cref="ReplicatedState.ReadSnapshot"/></param>
/// <param name="wake">called on another thread when an operation has completed</param>
internal sealed partial class NodeDisk(
    RaftStorage storage, Func<ulong, ReadOnlyMemory<byte>, Action> parse, Action wake, ILogger logger)
    : IAsyncDisposable
{
    private readonly DiskQueue _log = new();
    private readonly DiskQueue _snapshots = new();
    private readonly DiskQueue _chunks = new();
    private readonly ConcurrentQueue<CompletedWork> _completions = new();
    private readonly Queue<(SnapshotRead Read, Action<ChunkData?> OnDone)> _waitingChunks = [];
    private readonly List<Task> _inFlight = [];
    private bool _isReadingChunk;

    /// <summary>For reading only. An old key remains until further snapshots have removed its files.</summary>
    public LogKeys Keys => storage.Keys;

    public bool IsWriting { get; private set; }

    /// <summary>Completes when no operation is in flight; never throws.</summary>
    public Task Idle => Task.WhenAll(_inFlight);

    /// <param name="onDone">called on the loop once the flush is durable, with the installed snapshot, if any</param>
    public void Save(Flush flush, Action<InstalledSnapshot?> onDone)
    {
        InstalledSnapshot? installed = null;
        IsWriting = true;
        Run(_log, () =>
        {
            var start = Stopwatch.GetTimestamp();
            installed = storage.Save(flush) is { } snapshot ? Read(snapshot) : null;
            RaftInstruments.Flushes.Record(Stopwatch.GetElapsedTime(start).TotalSeconds);
        }, () =>
        {
            IsWriting = false;
            onDone(installed);
        });
    }

    /// <param name="write">serializes the state as of <paramref name="applied"/>; may be slow</param>
    /// <param name="onDone">called on the loop with the snapshot's size in bytes</param>
    public void WriteSnapshot(AppliedState applied, Action<IBufferWriter<byte>> write, Action<long> onDone)
    {
        var bytes = 0L;
        Run(_snapshots, () =>
        {
            var start = Stopwatch.GetTimestamp();
            var content = SnapshotContent.Of(applied.Position, applied.Membership, write);
            bytes = content.Length;
            storage.WriteSnapshot(applied.Position, content);
            RaftInstruments.Snapshots.Record(Stopwatch.GetElapsedTime(start).TotalSeconds);
        }, () => onDone(bytes));
    }

    /// <summary>Completes when a new key is durable. Unlike the other methods, callable from any thread.</summary>
    /// <remarks>Does nothing while files with an old key remain, because that rotation must finish first.</remarks>
    /// <exception cref="LogException">the key could not be written; the storage is then unusable</exception>
    public Task RotateKeyAsync() => _log.RunAsync(() =>
    {
        if (!storage.HasOldKeys)
            storage.Rotate();
    });

    public void RemoveThrough(ulong index, Action onDone) => Run(_log, () => storage.RemoveThrough(index), onDone);

    /// <param name="onDone">called with the chunk; null if the snapshot cannot be read</param>
    public void ReadChunk(SnapshotRead read, Action<ChunkData?> onDone)
    {
        _waitingChunks.Enqueue((read, onDone));
        ReadNextChunk();
    }

    /// <exception cref="LogException">work failed: end the process</exception>
    public void RunCallbacks()
    {
        while (_completions.TryDequeue(out var completion))
        {
            _inFlight.RemoveAll(task => task.IsCompleted);
            if (completion.Work.Exception?.InnerException is { } failure)
                ExceptionDispatchInfo.Throw(failure);
            completion.Callback();
        }
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(
            _log.DisposeAsync().AsTask(), _snapshots.DisposeAsync().AsTask(), _chunks.DisposeAsync().AsTask());
        await Idle;
        storage.Dispose();
    }

    private InstalledSnapshot Read(StoredSnapshot snapshot) => new(
        new AppliedState(snapshot.Position, snapshot.Membership), parse(snapshot.Position.Index, snapshot.State));

    /// <summary>An unreadable snapshot is not fatal: at worst it causes a leadership transfer.</summary>
    private ChunkData? TryRead(SnapshotRead read)
    {
        try
        {
            return storage.ReadChunk(read.Position, read.Offset, read.MaxBytes);
        }
        catch (LogException e)
        {
            LogUnreadable(e);
            return null;
        }
    }

    /// <summary>Submits one read at a time, because a full <see cref="DiskQueue"/> would block the loop.</summary>
    private void ReadNextChunk()
    {
        if (_isReadingChunk || !_waitingChunks.TryDequeue(out var next))
            return;
        _isReadingChunk = true;
        ChunkData? chunk = null;
        Run(_chunks, () => chunk = TryRead(next.Read), () =>
        {
            _isReadingChunk = false;
            next.OnDone(chunk);
            ReadNextChunk();
        });
    }

    /// <summary>The worker thread reports completion itself, which saves a thread switch per commit.</summary>
    private void Run(DiskQueue queue, Action action, Action onDone)
    {
        var work = new Task(action);
        _inFlight.Add(queue.RunAsync(() =>
        {
            work.RunSynchronously(TaskScheduler.Default);
            _completions.Enqueue(new CompletedWork(work, onDone));
            wake();
        }));
    }

    [LoggerMessage(LogLevel.Error, "cannot read the snapshot that another manager is waiting for")]
    private partial void LogUnreadable(Exception e);

    private readonly record struct CompletedWork(Task Work, Action Callback);
}

/// <summary>A snapshot from the leader that has replaced the log.</summary>
/// <param name="Restore">replaces the state with the snapshot immediately</param>
internal sealed record InstalledSnapshot(AppliedState Applied, Action Restore);
