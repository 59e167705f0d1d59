using System.Threading.Channels;
using Orchestrator.Core.Serialization;

namespace Orchestrator.NodeAgent.Logs;

/// <summary>
/// Sends the lines of one log request in the order of time, in frames, several of them in one piece when there are,
/// then <see cref="LogEnd"/>: without it the manager knows that the log has broken off.
/// </summary>
internal static class LogSender
{
    /// <summary>Lines of each task that wait at most; then its stream at the runtime waits.</summary>
    public const int MaxWaiting = 64;

    private const int PieceBytes = 32 * 1024;

    /// <summary>For a runtime that is slow with one task's log.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    /// <summary>A task that is followed, and says nothing now, may do so for ever.</summary>
    private static readonly TimeSpan FollowPatience = TimeSpan.FromMilliseconds(250);

    /// <param name="read">writes the lines of a task, and leaves when it is cancelled</param>
    public static async Task SendAsync(
        Stream stream, LogStreamRequest request, Func<TaskId, ChannelWriter<LogLine>, CancellationToken, Task> read,
        TimeProvider clock, CancellationToken ct)
    {
        // The manager answers when it sees the headers, which travel with the first bytes.
        await stream.FlushAsync(ct);
        using var life = CancellationTokenSource.CreateLinkedTokenSource(ct);
        Channel<LogLine>[] logs = [.. request.Tasks.Select(_ => Channel.CreateBounded<LogLine>(MaxWaiting))];
        var reading = Task.WhenAll(request.Tasks.Zip(
            logs, (task, log) => log.Writer.EndWithAsync(read(task, log.Writer, life.Token))));
        var merge = Merge(request.Options.Follow, clock);
        try
        {
            await WriteAsync(stream, merge.ReadAsync([.. logs.Select(log => log.Reader)], life.Token), life);
        }
        finally
        {
            await reading;
        }
        await FrameStream.WriteFrameAsync<LogMessage>(stream, new LogEnd(), ct);
    }

    public static TimeMerge<LogLine> Merge(bool follow, TimeProvider clock) =>
        new(line => line.Timestamp, follow ? FollowPatience : Patience, follow ? clock.GetUtcNow() : null, clock);

    /// <param name="life">of all that reads: it ends with this</param>
    private static async Task WriteAsync(Stream stream, IAsyncEnumerable<LogLine> lines, CancellationTokenSource life)
    {
        using var piece = new MemoryStream();
        await using var source = lines.GetAsyncEnumerator(life.Token);
        var next = source.MoveNextAsync().AsTask();
        try
        {
            while (true)
            {
                if (piece.Length > 0 && (piece.Length >= PieceBytes || !next.IsCompleted || !await next))
                {
                    await stream.WriteAsync(piece.GetBuffer().AsMemory(0, (int)piece.Length), life.Token);
                    await stream.FlushAsync(life.Token);
                    piece.SetLength(0);
                }
                if (!await next)
                    return;
                await FrameStream.WriteFrameAsync<LogMessage>(piece, source.Current, life.Token);
                next = source.MoveNextAsync().AsTask();
            }
        }
        finally
        {
            // An enumerator that still moves must not be disposed.
            await life.CancelAsync();
            await ((Task)next).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
