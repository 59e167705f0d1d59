using System.Threading.Channels;

namespace Orchestrator.Tests.Unit.Primitives;

[CancelAfter(60_000)]
public sealed class TimeMergeTests
{
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(1);

    private readonly FakeTimeProvider _clock = new();

    [Test]
    public async Task Finite_sources_are_merged_in_time_order(CancellationToken ct)
    {
        var sources = Enumerable.Range(0, 5).Select(source => Closed(Enumerable.Range(0, 200).Select(i => (i * 5) + source)));
        Assert.That(await ReadAsync([.. sources], newFrom: null, ct), Is.EqualTo(Enumerable.Range(0, 1000)));
    }

    [Test]
    public async Task An_idle_source_is_waited_for_until_the_timeout(CancellationToken ct)
    {
        var silent = Channel.CreateUnbounded<int>();
        var reading = ReadAsync([Closed([1, 3]), silent.Reader], newFrom: null, ct);
        await _clock.UntilTimerAsync(MaxWait);
        Assert.That(reading.IsCompleted, Is.False);
        _clock.Advance(MaxWait);
        silent.Writer.TryWrite(2);
        silent.Writer.Complete();
        Assert.That(await reading, Is.EqualTo(new[] { 1, 3, 2 }));
    }

    [Test]
    public async Task Live_items_are_not_delayed_once_the_backlog_is_delivered(CancellationToken ct)
    {
        var (one, two) = (Channel.CreateUnbounded<int>(), Channel.CreateUnbounded<int>());
        foreach (var (channel, item) in new[] { (one, 1), (two, 2), (one, 3), (two, 100) })
            channel.Writer.TryWrite(item);
        var merge = new TimeMerge<int>(At, MaxWait, At(50), _clock);
        await using var items = merge.ReadAsync([one.Reader, two.Reader], ct).GetAsyncEnumerator(ct);
        foreach (var expected in new[] { 1, 2 })
            Assert.That((await items.MoveNextAsync(), items.Current), Is.EqualTo((true, expected)));
        one.Writer.TryWrite(101);
        Assert.That((await items.MoveNextAsync(), items.Current), Is.EqualTo((true, 3)));
        Assert.That((await items.MoveNextAsync(), items.Current > 50), Is.EqualTo((true, true)));
        Assert.That((await items.MoveNextAsync(), items.Current > 50), Is.EqualTo((true, true)));
        var next = items.MoveNextAsync().AsTask();
        two.Writer.TryWrite(102);
        Assert.That((await next, items.Current), Is.EqualTo((true, 102)), "although the other one is silent");
    }

    [Test]
    public void A_source_that_fails_ends_all(CancellationToken ct)
    {
        var broken = Channel.CreateUnbounded<int>();
        broken.Writer.Complete(new IOException("lost"));
        Assert.That(() => ReadAsync([Closed([1]), broken.Reader], newFrom: null, ct), Throws.TypeOf<IOException>());
    }

    private static DateTimeOffset At(int second) => DateTimeOffset.UnixEpoch.AddSeconds(second);

    private static ChannelReader<int> Closed(IEnumerable<int> items)
    {
        var channel = Channel.CreateUnbounded<int>();
        foreach (var item in items)
            channel.Writer.TryWrite(item);
        channel.Writer.Complete();
        return channel.Reader;
    }

    private async Task<List<int>> ReadAsync(
        IReadOnlyList<ChannelReader<int>> sources, DateTimeOffset? newFrom, CancellationToken ct)
    {
        var items = new List<int>();
        await foreach (var item in new TimeMerge<int>(At, MaxWait, newFrom, _clock).ReadAsync(sources, ct))
            items.Add(item);
        return items;
    }
}
