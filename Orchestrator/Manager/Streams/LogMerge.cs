using System.Runtime.CompilerServices;
using System.Threading.Channels;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Manager.Streams;

/// <summary>Merges the logs of several nodes by time.</summary>
internal static class LogMerge
{
    /// <summary>Lines buffered for each node; beyond that its agent waits for the reader.</summary>
    private const int BufferedLines = 64;

    /// <summary>How long the merge waits for a node that sends nothing, since its next line may be older.</summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(5);

    /// <summary>Shorter, because a node may send nothing indefinitely while its log is followed.</summary>
    private static readonly TimeSpan MaxFollowWait = TimeSpan.FromMilliseconds(500);

    /// <param name="read">reads one node's lines, and returns why they are incomplete, or an empty string</param>
    public static async IAsyncEnumerable<LogLine> ReadAsync(
        ILookup<NodeId, TaskId> tasks, bool follow, Func<NodeLog, CancellationToken, Task<string>> read,
        TimeProvider time, [EnumeratorCancellation] CancellationToken ct)
    {
        using var lifetime = CancellationTokenSource.CreateLinkedTokenSource(ct);
        NodeLog[] logs =
            [.. tasks.Select(node => new NodeLog(node.Key, [.. node], Channel.CreateBounded<LogLine>(BufferedLines)))];
        var reading = Task.WhenAll(
            logs.Select(log => log.Lines.Writer.CompleteAfterAsync(FillAsync(log, lifetime.Token))));
        var merge = new TimeMerge<LogLine>(
            line => line.Timestamp, follow ? MaxFollowWait : MaxWait, follow ? time.GetUtcNow() : null, time);
        try
        {
            await foreach (var line in merge.ReadAsync([.. logs.Select(log => log.Lines.Reader)], ct))
                yield return line;
        }
        finally
        {
            await lifetime.CancelAsync();
            await reading;
        }

        async Task FillAsync(NodeLog log, CancellationToken until)
        {
            if (await read(log, until) is { Length: > 0 } missing)
                await log.Lines.Writer.WriteAsync(LogLine.Notice(log.Tasks[0], missing, time.GetUtcNow()), until);
        }
    }
}

/// <param name="Lines">received, and not yet merged</param>
internal sealed record NodeLog(NodeId Node, ImmutableArray<TaskId> Tasks, Channel<LogLine> Lines)
{
    public const string Truncated = "the log stream from its node was interrupted";

    /// <summary>If set, the lines that an earlier stream has delivered are skipped.</summary>
    public LogMarks? Marks { get; init; }

    /// <summary>Reads the agent's frames as fast as the merge takes them.</summary>
    /// <returns>false when the input ended without <see cref="LogEnd"/></returns>
    /// <exception cref="InvalidDataException">a malformed frame, or a line of another task</exception>
    public async Task<bool> ReceiveAsync(Stream input, CancellationToken ct)
    {
        HashSet<TaskId> requested = [.. Tasks];
        var isComplete = false;
        while (await FrameStream.ReadFrameAsync<LogMessage>(input, FrameLimits.Log, ct) is { } message)
        {
            isComplete = message is LogEnd;
            if (message is not LogLine line)
                continue;
            if (!requested.Contains(line.TaskId))
                throw new InvalidDataException($"the agent sent an unrequested log line of task {line.TaskId}");
            var followsGap = false;
            var isNew = Marks?.IsNew(line, out followsGap) != false;
            if (followsGap)
                await Lines.Writer.WriteAsync(LogMarks.GapBefore(line), ct);
            if (isNew)
                await Lines.Writer.WriteAsync(line, ct);
        }
        return isComplete;
    }
}
