using Orchestrator.Control.Usage;
using Orchestrator.Control.Usage.History;

namespace Orchestrator.Tests.Unit.Usage.History;

internal sealed class HistoryStoreTests
{
    private const float Gap = float.NaN;

    private static readonly HistoryTier Fine = HistoryTier.Finest;
    private static readonly HistoryTier Minutes = HistoryTier.All[1];
    private static readonly long T0 = new FakeTimeProvider().GetUtcNow().ToUnixTimeSeconds();

    [Test]
    public void Values_keep_three_digits_and_unknown_differs_from_zero()
    {
        var random = new Random(1);
        for (var i = 0; i < 2000; i++)
        {
            var value = Math.Pow(2, (random.NextDouble() * 60) - 14);
            Assert.That(Stored(value), Is.EqualTo(value).Within(0.05).Percent);
        }
        Assert.That((Stored(0), Stored(2047), Stored(double.NaN), Stored(-1)), Is.EqualTo((0f, 2047f, Gap, Gap)));
        Assert.That(Stored(1e30), Is.InRange(1e14, 1e15));

        static float Stored(double value) => HistoryRig.Row(2, (UsageMetric.Cpu, value))[UsageMetric.Cpu];
    }

    [Test]
    public void The_stored_bytes_of_a_frame_do_not_change()
    {
        using var rig = new HistoryRig(new FakeTimeProvider());
        rig.Add(Minutes, T0, 1.5);
        var file = Directory.GetFiles(rig.Folder).Single();
        Assert.That($"{Path.GetFileName(file)} {Convert.ToHexString(File.ReadAllBytes(file))}",
            Is.EqualTo("v1-60s-1767225600 534E48313C00000000B955690000000001000000D6F44B34DE8F8D6533322E3A0042FFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFF2F5F"));
    }

    [Test]
    public void Frames_survive_a_restart_and_missing_ones_are_gaps()
    {
        using var rig = new HistoryRig(new FakeTimeProvider());
        rig.Add(Fine, T0, 1);
        rig.Add(Fine, T0 + 20, 3);
        rig.Add(Fine, T0 + 20, 9);
        Assert.That(Directory.Exists(rig.Folder), Is.False, "small frames are written once a minute");
        Assert.That(rig.Cpu(T0, T0 + 30, 10), Is.EqualTo([1, Gap, 3]));

        rig.Restart();

        Assert.That(rig.Cpu(T0, T0 + 30, 10), Is.EqualTo([1, Gap, 3]));
        Assert.That(rig.Cpu(T0, T0 + 600, 300), Is.EqualTo([2, Gap]), "finer frames stand in until they are downsampled");
    }

    [Test]
    public void A_series_has_only_complete_steps()
    {
        var time = new FakeTimeProvider();
        using var rig = new HistoryRig(time);
        var start = time.GetUtcNow();
        rig.Add(Minutes, T0, 1);
        rig.Add(Fine, T0 + 60, 2);
        time.Advance(TimeSpan.FromSeconds(75));

        var series = rig.Store.Read(HistoryRig.Web, UsageMetric.Cpu, start.AddSeconds(5), start.AddHours(1), TimeSpan.FromMinutes(1));

        Assert.That((series.Start, series.Values.Single()), Is.EqualTo((start, 1f)));
    }

    [Test]
    public void Every_row_of_large_frames_is_found_as_its_position_changes()
    {
        using var rig = new HistoryRig(new FakeTimeProvider());
        var keys = Enumerable.Range(0, 1000).Select(i => HistoryRow.KeyOf(new ServiceId($"s{i}"))).Order().ToArray();
        for (var frame = 0; frame < 3; frame++)
            rig.Store.Append(Minutes, T0 + (frame * 60),
                keys.Index().Where(one => one.Index % (frame + 1) == 0).Select(one => HistoryRig.Row(one.Item, (UsageMetric.Tasks, one.Index))).ToArray());

        foreach (var (i, key) in keys.Index())
            Assert.That(rig.Store.ReadTimeline(key, T0, T0 + 180, 60).ValuesOf(UsageMetric.Tasks),
                Is.EqualTo([i, i % 2 == 0 ? i : Gap, i % 3 == 0 ? i : Gap]));
    }

    [Test]
    public void A_file_that_is_cut_anywhere_keeps_its_complete_frames_and_takes_new_ones()
    {
        using var rig = new HistoryRig(new FakeTimeProvider());
        rig.Add(Minutes, T0, 1);
        rig.Add(Minutes, T0 + 60, 2);
        var file = Directory.GetFiles(rig.Folder).Single();
        var bytes = File.ReadAllBytes(file);
        for (var length = 0; length < bytes.Length; length++)
        {
            rig.Restart(() => File.WriteAllBytes(file, bytes[..length]));
            rig.Add(Minutes, T0 + 120, 3);
            rig.Restart();
            Assert.That(rig.Cpu(T0, T0 + 180, 60), Is.EqualTo([length >= bytes.Length / 2 ? 1 : Gap, Gap, 3]), $"{length} bytes");
        }
    }

    [Test]
    public void A_damaged_byte_causes_a_gap_and_never_a_wrong_value()
    {
        using var rig = new HistoryRig(new FakeTimeProvider());
        rig.Add(Minutes, T0, 1);
        rig.Add(Minutes, T0 + 60, 2);
        var file = Directory.GetFiles(rig.Folder).Single();
        var (bytes, random) = (File.ReadAllBytes(file), new Random(1));
        for (var at = 0; at < bytes.Length; at++)
        {
            var damaged = bytes.ToArray();
            damaged[at] ^= (byte)random.Next(1, 256);
            rig.Restart(() => File.WriteAllBytes(file, damaged));
            Assert.That(string.Join(' ', rig.Cpu(T0, T0 + 120, 60)), Is.AnyOf("NaN NaN", "1 NaN", "NaN 2"), $"byte {at}");
        }
    }

    [Test]
    public void Old_segments_are_deleted_and_the_retention_is_kept()
    {
        var time = new FakeTimeProvider();
        using var rig = new HistoryRig(time);
        const int Hours = 20 * 24;
        for (var hour = 0; hour < Hours; hour++)
        {
            rig.Add(HistoryTier.Coarsest, T0 + (hour * 3600), 1);
            time.Advance(TimeSpan.FromHours(1));
        }

        Assert.That(Directory.GetFiles(rig.Folder), Has.Length.EqualTo(HistoryTier.Coarsest.MaxSegments));
        Assert.That(rig.Cpu(T0 + ((Hours - (14 * 24)) * 3600), T0 + (Hours * 3600), 3600), Is.All.EqualTo(1));
    }

    [TestCase(3650)]
    [TestCase(-3650)]
    public void A_clock_that_is_wrong_for_a_while_does_not_delete_the_history(int days)
    {
        var time = new FakeTimeProvider();
        using var rig = new HistoryRig(time);
        rig.Add(Minutes, T0, 1);
        time.Set(TimeSpan.FromDays(days));
        rig.Add(Minutes, time.GetUtcNow().ToUnixTimeSeconds(), 9);
        time.Set(TimeSpan.FromDays(-days));
        rig.Add(Minutes, T0 + 60, 2);

        Assert.That(rig.Cpu(T0, T0 + 120, 60), Is.EqualTo([1f, 2]));
    }

    [Test]
    public void A_nearly_full_or_failing_disk_leaves_a_gap()
    {
        using var rig = new HistoryRig(new FakeTimeProvider());
        File.WriteAllText(rig.Folder, "in the way");
        rig.Add(Minutes, T0, 1);
        File.Delete(rig.Folder);
        rig.FreeBytes = 1500L << 20;
        rig.Add(Minutes, T0 + 60, 2);
        Assert.That((rig.Store.IsWritable, Directory.Exists(rig.Folder)), Is.EqualTo((false, false)));

        rig.FreeBytes = 10L << 30;
        rig.Add(Minutes, T0 + 120, 3);

        Assert.That(rig.Store.IsWritable, Is.True);
        Assert.That(rig.Cpu(T0, T0 + 180, 60), Is.EqualTo([Gap, Gap, 3]));
    }
}
