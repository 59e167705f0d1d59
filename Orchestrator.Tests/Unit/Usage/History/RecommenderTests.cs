using Orchestrator.Control.Usage;
using Orchestrator.Control.Usage.History;
using Orchestrator.Control.Usage.Recommending;

namespace Orchestrator.Tests.Unit.Usage.History;

internal sealed class RecommenderTests
{
    private const long M = 1 << 20;
    private const long Milli = 1_000_000;

    private static readonly ObservedUsage Usual = new(TimeSpan.FromDays(2)) { Cpu = 0.25, PeakCpu = 0.5, Memory = 200 * M, PeakMemory = 300 * M };

    [Test]
    public void Percentiles_ignore_gaps_and_rare_peaks()
    {
        HistoryRow?[] rows =
        [
            .. Enumerable.Range(0, 14 * 288).Select(i => i % 2 == 1 ? (HistoryRow?)null : HistoryRig.Row(
                2, (UsageMetric.BusiestTaskCpu, i % 40 == 0 ? 4 : 1), (UsageMetric.PeakTaskMemory, i == 0 ? 900 : i % 288 == 100 ? 500 : 100))),
        ];

        Assert.That(ObservedUsage.Of(new(0, 300, [.. rows])),
            Is.EqualTo(new ObservedUsage(TimeSpan.FromDays(7)) { Cpu = 1, Memory = 500, PeakMemory = 900 }));
    }

    [Test]
    public void Reservations_have_a_margin_and_the_memory_limit_is_above_the_peak()
    {
        var result = For(default, default, Usual);

        Assert.That(result.Proposed, Is.EqualTo(new TaskSizing(new(290 * Milli, 0), new(230 * M, 450 * M))));
        Assert.That((result.IsProvisional, result.Notes.Length), Is.EqualTo((false, 0)));
    }

    [TestCase(4, false)]
    [TestCase(600, true)]
    public void Little_data_gives_no_proposal_or_a_provisional_one(int minutes, bool isProposed)
    {
        var result = For(default, default, Usual with { Duration = TimeSpan.FromMinutes(minutes) });

        Assert.That((result.Proposed is not null, result.IsProvisional, result.Notes.Length), Is.EqualTo((isProposed, true, 1)));
    }

    [TestCase(500, 8000, 1000)]
    [TestCase(500, 800, 800)]
    [TestCase(2000, 8000, 2000)]
    public void A_throttled_task_keeps_its_reservation_and_a_reached_limit_is_doubled(int limit, int cores, int expected) =>
        Assert.That(For(new(400 * Milli, limit * Milli), default, Usual with { CpuLimited = 0.2 }, maxCpu: cores * Milli).Proposed!.Cpu,
            Is.EqualTo(new ResourceSetting(400 * Milli, expected * Milli)));

    [Test]
    public void After_an_OOM_kill_even_the_reservation_exceeds_the_limit_that_was_too_low() =>
        Assert.That(For(default, new(0, 400 * M), Usual with { OomKillLimit = 400 * M }).Proposed!.Memory,
            Is.EqualTo(new ResourceSetting(575 * M, 750 * M)));

    [Test]
    public void The_base_of_an_autoscaling_percentage_stays()
    {
        const string Percentages = "max=5,cpu=70%,memory=80%";
        Assert.That(For(new(1000 * Milli, 0), new(0, 320 * M), Usual, Percentages).Proposed,
            Is.EqualTo(new TaskSizing(new(1000 * Milli, 0), new(320 * M, 450 * M))));
        Assert.That(For(default, new(0, 900 * M), Usual, Percentages).Proposed, Is.EqualTo(new TaskSizing(default, new(0, 900 * M))));
        Assert.That(For(new(1000 * Milli, 0), default, Usual, "max=5,cpu=0.5").Proposed!.Cpu.Reservation, Is.EqualTo(290 * Milli));
    }

    [Test]
    public void A_proposal_is_valid_and_never_lowers_a_CPU_limit_or_puts_the_memory_limit_below_the_peak()
    {
        var random = new Random(1);
        for (var i = 0; i < 1000; i++)
        {
            var (cpuLimit, memory) = (random.Next(3) * 500 * Milli, random.NextDouble() * 1000 * M);
            var used = Usual with
            {
                Cpu = random.NextDouble() * 2, CpuLimited = random.NextDouble() / 10, Memory = memory, PeakMemory = memory * (1 + random.NextDouble()),
                OomKillLimit = random.Next(3) == 0 ? random.Next(3) * 100 * M : null,
            };
            var (cpu, bytes) = For(new(0, cpuLimit), default, used, maxCpu: random.Next(4) * 400 * Milli).Proposed!;
            Assert.That(cpuLimit == 0 ? cpu.Limit == 0 : cpu.Limit >= Math.Max(cpuLimit, cpu.Reservation), Is.True, $"{used}");
            Assert.That(bytes.Limit, Is.GreaterThan(used.PeakMemory).And.GreaterThan(used.OomKillLimit ?? 0).And.AtLeast(bytes.Reservation), $"{used}");
        }
    }

    private static Recommendation For(ResourceSetting cpu, ResourceSetting memory, ObservedUsage used, string? autoscale = null, long maxCpu = 8000 * Milli) =>
        Recommender.For(new ServiceSpec
        {
            Name = "web",
            Labels = autoscale is null ? StringMap.Empty : StringMap.Empty.Add("swarmnet.autoscale", autoscale),
            Template = new()
            {
                Container = new() { Image = "app:1" },
                Resources = new()
                {
                    Reservations = new() { NanoCpus = cpu.Reservation, MemoryBytes = memory.Reservation },
                    Limits = new() { NanoCpus = cpu.Limit, MemoryBytes = memory.Limit },
                },
            },
        }, used, maxCpu);
}
