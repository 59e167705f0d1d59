using System.Runtime.CompilerServices;

namespace Orchestrator.Manager.Api.Logs;

/// <summary>Keeps the last lines of each container, and all notices, in their order.</summary>
internal static class LogTail
{
    /// <summary>A client must not control the manager's memory. Beyond this size, the oldest lines are sent at once,
    /// even if later ones would have displaced them.</summary>
    private const long MaxBufferedBytes = 64 << 20;

    private const int OverheadBytes = 200;

    public static async IAsyncEnumerable<LogLine> TakeAsync(
        IAsyncEnumerable<LogLine> lines, int count, [EnumeratorCancellation] CancellationToken ct)
    {
        var all = new LinkedList<LogLine>();
        var byContainer = new Dictionary<(TaskId, string), Queue<LinkedListNode<LogLine>>>();
        long bytes = 0;
        await foreach (var line in lines.WithCancellation(ct))
        {
            var added = all.AddLast(line with { Text = line.Text.ToArray() }); // a slice would keep its block in memory
            bytes += OverheadBytes + line.Text.Length;
            if (line.Stream != LogStream.System)
            {
                var kept = byContainer.GetOrAdd((line.TaskId, line.Container), _ => []);
                kept.Enqueue(added);
                if (kept.Count > count)
                    Remove(kept.Dequeue());
            }
            while (bytes > MaxBufferedBytes && all.First is { Value: var oldest } first)
            {
                Remove(oldest.Stream == LogStream.System
                    ? first
                    : byContainer[(oldest.TaskId, oldest.Container)].Dequeue());
                yield return oldest;
            }
        }
        foreach (var line in all)
            yield return line;

        void Remove(LinkedListNode<LogLine> node)
        {
            all.Remove(node);
            bytes -= OverheadBytes + node.Value.Text.Length;
        }
    }
}
