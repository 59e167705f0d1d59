using System.Threading.Channels;
using Microsoft.Extensions.Logging;
using Orchestrator.NodeAgent.Plugins;

namespace Orchestrator.NodeAgent.LogArchive;

/// <summary>Turns the lines of containers and files into batches, and saves them in the spool. While the spool is full,
/// nothing is read, and the logs themselves are the buffer.</summary>
internal sealed partial class CollectorRun(
    ArchiveSpool spool, Channel<SinkEntry> queue, Func<SessionSettings> settings, TimeProvider clock, ILogger log)
{
    public const int MaxQueuedLines = 1024; // each of up to 64 KiB

    /// <summary>The longest wait of a line for its batch.</summary>
    private static readonly TimeSpan Linger = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxIdleTime = TimeSpan.FromHours(24);

    /// <summary>Ends a batch. It is no container's entry.</summary>
    private static readonly SinkEntry Tick = new(new() { Id = "" }, null);

    private readonly List<TaskCompletionSource> _waiting = [];
    private volatile bool _isDue;

    public required TaskSources Containers { get; init; }

    public required Func<ImmutableArray<TailPosition>, BatchBuilder, FileSources> FilesOf { get; init; }

    public required SpoolShipper Shipper { get; init; }

    /// <summary>A run does not follow a change of this setting: it must be replaced.</summary>
    public bool ReadsTasks { get; } = settings().Archive == ArchiveMode.All;

    /// <summary>Completes when the spool has everything that is in the queue and in the files now.</summary>
    public async Task SaveAsync(CancellationToken ct)
    {
        var saved = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await queue.Writer.WriteAsync(Tick with { Saved = saved }, ct);
        await saved.Task.WaitAsync(ct);
    }

    /// <summary>Runs until cancelled, or until a part fails. Call it only once.</summary>
    public async Task RunAsync(CancellationToken ct)
    {
        var saved = spool.Load();
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var cursors = saved.Sources.Select(source => source.Cursor).Where(cursor => cursor.TaskId.Length > 0);
        List<Task> loops = [Shipper.RunAsync(stop.Token), BatchAsync(saved, stop.Token)];
        if (ReadsTasks)
            loops.Add(Containers.RunAsync(cursors, stop.Token));
        try
        {
            await await Task.WhenAny(loops);
        }
        finally
        {
            await stop.CancelAndWaitAsync(loops);
        }
    }

    private async Task BatchAsync(SpoolState saved, CancellationToken ct)
    {
        var batch = new BatchBuilder(saved.Sources);
        var files = FilesOf(saved.Files, batch);
        // Not a cancellation, because an exception costs more than a whole step of an idle loop.
        using var timer = clock.CreateTimer(_ => MarkDue(), null, clock.UntilNext(Linger), Linger);
        var hasBacklog = false;
        while (true)
        {
            if (hasBacklog)
                await Task.Yield();
            else
                await queue.Reader.WaitToReadAsync(ct);
            Drain(batch);
            if (!hasBacklog && !_isDue && !batch.IsFull && _waiting.Count == 0)
                continue;
            _isDue = false;
            hasBacklog = !files.Read(settings(), clock.GetUtcNow());
            if (batch.HasChanged)
            {
                batch.ForgetIdle(clock.GetUtcNow() - MaxIdleTime);
                var (blocks, sources) = batch.Take();
                await AddAsync(blocks, new() { Sources = sources, Files = files.Positions }, ct);
            }
            _waiting.ForEach(waiter => waiter.TrySetResult());
            _waiting.Clear();
            ct.ThrowIfCancellationRequested();
        }
    }

    /// <summary>A full queue needs no tick to wake its reader.</summary>
    private void MarkDue()
    {
        _isDue = true;
        queue.Writer.TryWrite(Tick);
    }

    private void Drain(BatchBuilder batch)
    {
        for (var count = 0; count < MaxQueuedLines && !batch.IsFull && queue.Reader.TryRead(out var entry); count++)
            if (entry.Saved is { } waiter)
                _waiting.Add(waiter);
            else if (!ReferenceEquals(entry, Tick))
                batch.Add(entry);
    }

    private async Task AddAsync(ImmutableArray<ArchiveBlock> blocks, SpoolState state, CancellationToken ct)
    {
        var hasFailed = false;
        while (spool.IsFull || !FileErrors.Try(() => spool.Add(blocks, state), Report))
        {
            Shipper.Wake(); // a full spool releases more batches
            await Task.Delay(RetryInterval, clock, ct);
        }
        Shipper.Wake();

        void Report(Exception e)
        {
            if (!hasFailed)
                LogNotSaved(log, e.Message);
            hasFailed = true;
        }
    }

    [LoggerMessage(LogLevel.Warning, "cannot save lines for the log archive, retrying: {Error}")]
    private static partial void LogNotSaved(ILogger logger, string error);
}
