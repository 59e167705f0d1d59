using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.Control.Usage;
using Orchestrator.Control.Usage.History;
using Orchestrator.Core.Serialization;
using Orchestrator.Manager.Usage.History;

namespace Orchestrator.Tests.Unit.Usage.History;

internal sealed class HistoryReplicationTests
{
    private static readonly long T0 = new FakeTimeProvider().GetUtcNow().ToUnixTimeSeconds();

    [Test]
    public async Task A_new_leader_fills_its_gap_before_it_downsamples_and_followers_copy_every_tier()
    {
        var time = new FakeTimeProvider();
        using HistoryRig leader = new(time), other = new(time), joined = new(time);
        for (var i = 0; i < 30; i++)
            (i < 15 ? other : leader).Add(HistoryTier.Finest, T0 + (i * 10), i < 15 ? 1 : 3);
        time.Advance(TimeSpan.FromMinutes(5));

        await Replication(leader, time, isLeader: true, null, other).RoundAsync(CancellationToken.None);
        await Replication(joined, time, isLeader: false, leader).RoundAsync(CancellationToken.None);

        Assert.That(HistoryTier.All.Select(tier => joined.Store.FrameStarts(tier).Count()), Is.EqualTo([30, 5, 1]));
        Assert.That(joined.Cpu(T0, T0 + 300, 60), Is.EqualTo([1f, 1, 2, 3, 3]));
        Assert.That(joined.Cpu(T0, T0 + 300, 300).Single(), Is.EqualTo(2));
        Assert.That(await RespondAsync(leader, HistoryExchange.RequestOf(joined.Store, T0 + 300)), Is.Empty);
    }

    [Test]
    public async Task A_step_is_not_downsampled_before_its_last_frame_is_recorded()
    {
        var time = new FakeTimeProvider();
        using var leader = new HistoryRig(time);
        var replication = Replication(leader, time, isLeader: true);
        leader.Add(HistoryTier.Finest, T0 + 40, 1);
        time.Advance(TimeSpan.FromSeconds(60));
        await replication.RoundAsync(CancellationToken.None);
        leader.Add(HistoryTier.Finest, T0 + 50, 3);
        await replication.RoundAsync(CancellationToken.None);

        Assert.That((leader.Store.Has(HistoryTier.All[1], T0), leader.Cpu(T0, T0 + 60, 60).Single()), Is.EqualTo((true, 2f)));
    }

    [Test]
    public async Task A_backfill_comes_in_bounded_batches_and_pauses_while_the_disk_is_full()
    {
        var time = new FakeTimeProvider();
        using HistoryRig leader = new(time), follower = new(time) { FreeBytes = 0 };
        var rows = Enumerable.Range(1, 10_000).Select(i => HistoryRig.Row((ulong)i * 2, (UsageMetric.Cpu, 1))).ToArray();
        for (var i = 1; i <= 10; i++)
            leader.Store.Append(HistoryTier.Coarsest, T0 - (i * 300), rows);
        var sizes = new List<int>();
        var replication = new HistoryReplication(follower.Store, () => new(false, ["leader"]), async (_, request, _) =>
        {
            var response = await RespondAsync(leader, request);
            sizes.Add(response.Length);
            return response;
        }, time, NullLogger.Instance);

        await replication.RoundAsync(CancellationToken.None);
        await replication.RoundAsync(CancellationToken.None);
        Assert.That(sizes, Has.Count.EqualTo(1));
        follower.FreeBytes = 1L << 40;
        time.Advance(TimeSpan.FromSeconds(30));
        await replication.RoundAsync(CancellationToken.None);

        Assert.That(sizes, Has.Count.EqualTo(3).And.All.AtMost(HistoryExchange.MaxResponseBytes));
        Assert.That(follower.Store.FrameStarts(HistoryTier.Coarsest).Count(), Is.EqualTo(10));
    }

    [Test]
    public async Task A_damaged_cut_or_unrequested_response_is_rejected()
    {
        var time = new FakeTimeProvider();
        using HistoryRig leader = new(time), follower = new(time);
        leader.Add(HistoryTier.Finest, T0, 1);
        var request = HistoryExchange.RequestOf(follower.Store, T0);
        var (response, random) = (await RespondAsync(leader, request), new Random(1));
        for (var at = 1; at < response.Length; at++)
        {
            var damaged = response.ToArray();
            damaged[at] ^= (byte)random.Next(1, 256);
            Assert.Throws<InvalidDataException>(() => HistoryExchange.Store(follower.Store, request, damaged));
            Assert.Throws<InvalidDataException>(() => HistoryExchange.Store(follower.Store, request, response.AsSpan(0, at)));
        }
        Assert.Throws<InvalidDataException>(() => HistoryExchange.Store(follower.Store, new HistoryRequest(), response));
        Assert.That(follower.Store.FrameStarts(HistoryTier.Finest), Is.Empty);
    }

    [Test]
    public async Task A_round_without_work_allocates_little_with_a_full_history()
    {
        var time = new FakeTimeProvider();
        using var rig = new HistoryRig(time);
        foreach (var tier in HistoryTier.All)
            for (var start = T0 - tier.Retention; start < T0; start += tier.Step)
                rig.Add(tier, start, 1);
        var replication = Replication(rig, time, isLeader: true, rig);
        await replication.RoundAsync(CancellationToken.None);
        time.Advance(TimeSpan.FromMinutes(5));

        var before = GC.GetAllocatedBytesForCurrentThread();
        var round = replication.RoundAsync(CancellationToken.None);

        Assert.That((round.IsCompletedSuccessfully, GC.GetAllocatedBytesForCurrentThread() - before < 64 << 10), Is.EqualTo((true, true)));
    }

    /// <param name="sources">null is an older manager</param>
    private static HistoryReplication Replication(HistoryRig own, TimeProvider time, bool isLeader, params HistoryRig?[] sources) => new(
        own.Store, () => new(isLeader, [.. sources.Select((_, i) => $"{i}")]),
        (address, request, _) => RespondAsync(sources[address[0] - '0'] ?? throw new IOException("404"), request),
        time, NullLogger.Instance);

    private static async Task<byte[]> RespondAsync(HistoryRig source, HistoryRequest request)
    {
        using var output = new MemoryStream();
        await HistoryExchange.RespondAsync(
            source.Store, RecordSerializer.Deserialize<HistoryRequest>(RecordSerializer.Serialize(request)), output, CancellationToken.None);
        return output.ToArray();
    }
}
