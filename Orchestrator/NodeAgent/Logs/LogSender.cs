using System.Threading.Channels;
using Orchestrator.Core.Serialization;

namespace Orchestrator.NodeAgent.Logs;

/// <summary>Sends one log request's lines by time, one frame each, batching those that are ready together.
/// <see cref="LogEnd"/> comes last: without it, the manager treats the log as truncated.</summary>
internal static class LogSender
{
    /// <summary>The lines buffered for each task; beyond that, reading from the runtime pauses.</summary>
    public const int MaxWaiting = 64;

    private const int BatchBytes = 32 * 1024;

    /// <summary>How long the merge waits for a task whose log the runtime is slow to deliver.</summary>
    private static readonly TimeSpan MaxDelay = TimeSpan.FromSeconds(5);

    /// <summary>Shorter, because a task may log nothing indefinitely while its log is followed.</summary>
    private static readonly TimeSpan MaxFollowDelay = TimeSpan.FromMilliseconds(250);

    /// <param name="read">writes the lines of a task, and returns when it is cancelled</param>
    public static async Task SendAsync(
        Stream stream, LogStreamRequest request, Func<TaskId, ChannelWriter<LogLine>, CancellationToken, Task> read,
        TimeProvider clock, CancellationToken ct)
    {
        // The manager responds when it receives the request headers, which this flush sends.
        await stream.FlushAsync(ct);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        Channel<LogLine>[] logs = [.. request.Tasks.Select(_ => Channel.CreateBounded<LogLine>(MaxWaiting))];
        var reading = Task.WhenAll(request.Tasks.Zip(
            logs, (task, log) => log.Writer.CompleteAfterAsync(read(task, log.Writer, stop.Token))));
        var merge = Merge(request.Options.Follow, clock);
        try
        {
            await WriteAsync(stream, merge.ReadAsync([.. logs.Select(log => log.Reader)], stop.Token), stop);
        }
        finally
        {
            await reading;
        }
        await FrameStream.WriteFrameAsync<LogMessage>(stream, new LogEnd(), ct);
    }

    public static TimeMerge<LogLine> Merge(bool follow, TimeProvider clock) =>
        new(line => line.Timestamp, follow ? MaxFollowDelay : MaxDelay, follow ? clock.GetUtcNow() : null, clock);

    /// <param name="stop">cancelled when this method ends, which stops all readers</param>
    private static async Task WriteAsync(Stream stream, IAsyncEnumerable<LogLine> lines, CancellationTokenSource stop)
    {
        using var batch = new MemoryStream();
        await using var source = lines.GetAsyncEnumerator(stop.Token);
        var next = source.MoveNextAsync().AsTask();
        try
        {
            while (true)
            {
                if (batch.Length > 0 && (batch.Length >= BatchBytes || !next.IsCompleted || !await next))
                {
                    await stream.WriteAsync(batch.GetBuffer().AsMemory(0, (int)batch.Length), stop.Token);
                    await stream.FlushAsync(stop.Token);
                    batch.SetLength(0);
                }
                if (!await next)
                    return;
                await FrameStream.WriteFrameAsync<LogMessage>(batch, source.Current, stop.Token);
                next = source.MoveNextAsync().AsTask();
            }
        }
        finally
        {
            // An enumerator must not be disposed while a MoveNextAsync call is pending.
            await stop.CancelAndWaitAsync(next);
        }
    }
}
