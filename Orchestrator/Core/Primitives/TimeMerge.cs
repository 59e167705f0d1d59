using System.Runtime.CompilerServices;
using System.Threading.Channels;

namespace Orchestrator.Core.Primitives;

/// <summary>
/// Merges time-ordered streams into one, with a heap of each source's next item. A source that stalls for too long
/// leaves the heap: a pump task forwards its later items in arrival order. When following, new items are pumped too.
/// </summary>
/// <param name="maxWait">the maximum total wait for one source</param>
/// <param name="newFrom">items from this time on are new; null when not following, so all items are sorted</param>
public sealed class TimeMerge<T>(
    Func<T, DateTimeOffset> timeOf, TimeSpan maxWait, DateTimeOffset? newFrom, TimeProvider clock)
{
    /// <summary>The number of new items buffered while older ones are read.</summary>
    private const int BufferSize = 16;

    private readonly PriorityQueue<Head, (DateTimeOffset Time, int Source)> _heads = new();
    private readonly Channel<T> _unsorted = Channel.CreateBounded<T>(BufferSize);
    private readonly List<Task> _pumps = [];

    /// <summary>Call only once. An exception from any source ends the merged stream.</summary>
    public async IAsyncEnumerable<T> ReadAsync(
        IReadOnlyList<ChannelReader<T>> sources, [EnumeratorCancellation] CancellationToken ct)
    {
        if (sources is [var only])
        {
            await foreach (var item in only.ReadAllAsync(ct))
                yield return item;
            yield break;
        }
        using var lifetime = CancellationTokenSource.CreateLinkedTokenSource(ct);
        try
        {
            // The initial waits overlap: all sources are timed from the same start.
            var begin = clock.GetTimestamp();
            for (var i = 0; i < sources.Count; i++)
                await AdvanceAsync(new Source(sources[i], i) { Waited = clock.GetElapsedTime(begin) }, lifetime.Token);
            while (_heads.TryDequeue(out var head, out _))
            {
                yield return head.Item;
                await AdvanceAsync(head.Source, lifetime.Token);
            }
            var pumping = _unsorted.Writer.CompleteAfterAsync(PumpAllAsync());
            await foreach (var item in _unsorted.Reader.ReadAllAsync(ct))
                yield return item;
            await pumping;
        }
        finally
        {
            await lifetime.CancelAndWaitAsync(_pumps);
        }
    }

    /// <summary>Puts the source's next item on the heap. A pump takes over if it stalls, or the item is new.</summary>
    private async Task AdvanceAsync(Source source, CancellationToken ct)
    {
        if (!source.Reader.TryRead(out var item))
        {
            var next = source.Reader.WaitToReadAsync(ct).AsTask();
            if (!await WaitForItemAsync(source, next, ct))
            {
                _pumps.Add(PumpAsync(source, next, ct));
                return;
            }
            if (!await next || !source.Reader.TryRead(out item))
                return; // the source completed
        }
        var time = timeOf(item);
        if (time < newFrom.GetValueOrDefault(DateTimeOffset.MaxValue))
            _heads.Enqueue(new Head(source, item), (time, source.Number));
        else
            _pumps.Add(PumpFromAsync(source, item, ct));
    }

    private async Task<bool> WaitForItemAsync(Source source, Task next, CancellationToken ct)
    {
        if (next.IsCompleted)
            return true;
        var (begin, remaining) = (clock.GetTimestamp(), maxWait - source.Waited);
        if (remaining <= TimeSpan.Zero)
            return false;
        using var timer = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var first = await Task.WhenAny(next, Task.Delay(remaining, clock, timer.Token));
        await timer.CancelAsync();
        source.Waited += clock.GetElapsedTime(begin);
        return first == next;
    }

    private async Task PumpFromAsync(Source source, T first, CancellationToken ct)
    {
        await _unsorted.Writer.WriteAsync(first, ct);
        await PumpAsync(source, source.Reader.WaitToReadAsync(ct).AsTask(), ct);
    }

    /// <param name="next">completes with true if the source has more items</param>
    private async Task PumpAsync(Source source, Task<bool> next, CancellationToken ct)
    {
        while (await next)
        {
            while (source.Reader.TryRead(out var item))
                await _unsorted.Writer.WriteAsync(item, ct);
            next = source.Reader.WaitToReadAsync(ct).AsTask();
        }
    }

    /// <summary>Throws as soon as one pump fails, without waiting for the others.</summary>
    private async Task PumpAllAsync()
    {
        await foreach (var pump in Task.WhenEach(_pumps))
            await pump;
    }

    private sealed record Head(Source Source, T Item);

    private sealed record Source(ChannelReader<T> Reader, int Number)
    {
        /// <summary>Total time that this source has blocked the others.</summary>
        public TimeSpan Waited { get; set; }
    }
}
