using System.Runtime.CompilerServices;
using System.Threading.Channels;

namespace Orchestrator.Core.Primitives;

/// <summary>
/// One stream of many, each of which is in the order of time. A source that is silent for too long holds up the others
/// no more: what it says later comes when it comes. So does, for who follows, all that is new.
/// </summary>
/// <param name="patience">for all the silence of one source</param>
/// <param name="newFrom">items from that moment on are new; null: there is an end, and everything in order</param>
internal sealed class TimeMerge<T>(
    Func<T, DateTimeOffset> timeOf, TimeSpan patience, DateTimeOffset? newFrom, TimeProvider clock)
{
    /// <summary>New ones that wait while older ones are read.</summary>
    private const int Ahead = 16;

    private readonly PriorityQueue<Head, (DateTimeOffset Time, int Source)> _heads = new();
    private readonly Channel<T> _late = Channel.CreateBounded<T>(Ahead);
    private readonly List<Task> _pumps = [];

    /// <summary>Once. A source that ends with an exception ends all.</summary>
    public async IAsyncEnumerable<T> ReadAsync(
        IReadOnlyList<ChannelReader<T>> sources, [EnumeratorCancellation] CancellationToken ct)
    {
        if (sources is [var only])
        {
            await foreach (var item in only.ReadAllAsync(ct))
                yield return item;
            yield break;
        }
        using var life = CancellationTokenSource.CreateLinkedTokenSource(ct);
        try
        {
            // All may be silent together: their time is the same.
            var begin = clock.GetTimestamp();
            for (var i = 0; i < sources.Count; i++)
                await TakeAsync(new Source(sources[i], i) { Waited = clock.GetElapsedTime(begin) }, life.Token);
            while (_heads.TryDequeue(out var head, out _))
            {
                yield return head.Item;
                await TakeAsync(head.Source, life.Token);
            }
            var pumping = _late.Writer.EndWithAsync(PumpAllAsync());
            await foreach (var item in _late.Reader.ReadAllAsync(ct))
                yield return item;
            await pumping;
        }
        finally
        {
            await life.CancelAsync();
            await Task.WhenAll(_pumps).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task TakeAsync(Source source, CancellationToken ct)
    {
        if (!source.Reader.TryRead(out var item))
        {
            var next = source.Reader.WaitToReadAsync(ct).AsTask();
            if (!await ComesInTimeAsync(source, next, ct))
            {
                _pumps.Add(PumpAsync(source, next, ct));
                return;
            }
            if (!await next || !source.Reader.TryRead(out item))
                return; // its end
        }
        if (timeOf(item) is var time && time < newFrom.GetValueOrDefault(DateTimeOffset.MaxValue))
            _heads.Enqueue(new Head(source, item), (time, source.Number));
        else
            _pumps.Add(PumpAsync(source, PassOnAsync(item, ct), ct));
    }

    private async Task<bool> ComesInTimeAsync(Source source, Task next, CancellationToken ct)
    {
        if (next.IsCompleted)
            return true;
        var (begin, left) = (clock.GetTimestamp(), patience - source.Waited);
        if (left <= TimeSpan.Zero)
            return false;
        using var timer = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var first = await Task.WhenAny(next, Task.Delay(left, clock, timer.Token));
        await timer.CancelAsync();
        source.Waited += clock.GetElapsedTime(begin);
        return first == next;
    }

    private async Task<bool> PassOnAsync(T item, CancellationToken ct)
    {
        await _late.Writer.WriteAsync(item, ct);
        return true;
    }

    /// <param name="next">whether there is more</param>
    private async Task PumpAsync(Source source, Task<bool> next, CancellationToken ct)
    {
        while (await next)
        {
            while (source.Reader.TryRead(out var item))
                await _late.Writer.WriteAsync(item, ct);
            next = source.Reader.WaitToReadAsync(ct).AsTask();
        }
    }

    /// <summary>Fails with the first that fails, although the others go on.</summary>
    private async Task PumpAllAsync()
    {
        await foreach (var pump in Task.WhenEach(_pumps))
            await pump;
    }

    private sealed record Head(Source Source, T Item);

    private sealed record Source(ChannelReader<T> Reader, int Number)
    {
        /// <summary>How long it was silent while the others had to wait for it.</summary>
        public TimeSpan Waited { get; set; }
    }
}
