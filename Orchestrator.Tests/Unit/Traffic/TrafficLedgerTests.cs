using Orchestrator.NodeAgent.Traffic;

namespace Orchestrator.Tests.Unit.Traffic;

public sealed class TrafficLedgerTests
{
    private static readonly ServiceId Web = new("id-web");

    private static readonly ProxyConfig Config = new()
    {
        Services = [new() { Id = Web, Name = "web", Tasks = [new() { Id = new("t1"), Address = "10.0.0.2" }] }],
        Callers =
        [
            new() { Service = new("id-a"), Name = "gateway" }, new() { Service = new("id-b"), Name = "cron", Namespace = "shop" },
        ],
    };

    [Test]
    public void Totals_continue_when_a_proxy_is_replaced_drains_and_exits()
    {
        var ledger = new TrafficAccumulator(firstReadingIsBaseline: false);
        ProxyReport[][] readings =
            [[Report("a", 100)], [Report("a", 110), Report("b", 5)], [Report("b", 20)], [], [Report("c", 1)]];
        var totals = readings.Select((reports, second) => Add(ledger, second, reports)).ToArray();
        Assert.That(string.Join(' ', totals), Is.EqualTo("100 115 130 130 131"));
        Assert.That(ledger.Attempts.Single().Attempts, Is.EqualTo(131));
    }

    [Test]
    public void A_proxy_that_misses_a_reading_is_not_counted_twice()
    {
        var ledger = new TrafficAccumulator(firstReadingIsBaseline: false);
        Add(ledger, 0, Report("a", 100));
        Add(ledger, 1);
        Assert.That(Add(ledger, 2, Report("a", 101)), Is.EqualTo(101));
    }

    [Test]
    public void After_a_restart_of_the_daemon_the_totals_start_at_zero()
    {
        var ledger = new TrafficAccumulator(firstReadingIsBaseline: true);
        Assert.That(Add(ledger, 0, Report("a", 5000)), Is.Zero);
        Assert.That(Add(ledger, 15, Report("a", 5007), Report("b", 2)), Is.EqualTo(9));
    }

    [Test]
    public void The_window_has_only_recent_readings()
    {
        var ledger = new TrafficAccumulator(firstReadingIsBaseline: false);
        for (var second = 0; second <= 100; second++)
            Add(ledger, second, Report("a", 1000 + (second * 10)));
        Assert.That((ledger.Window.TotalSeconds, ledger.Recent().Single().Total()), Is.EqualTo((30, 300)));
        Add(ledger, 200, Report("a", 9000));
        Assert.That((ledger.Window.TotalSeconds, ledger.Recent().Single().Total()), Is.EqualTo((0, 0)));
        Add(ledger, 201, Report("a", 9004));
        Assert.That((ledger.Window.TotalSeconds, ledger.Recent().Single().Total()), Is.EqualTo((1, 4)));
    }

    [Test]
    public void Series_have_names_and_end_some_time_after_their_service()
    {
        var ledger = new TrafficAccumulator(firstReadingIsBaseline: false);
        var report = new ProxyReport
        {
            Requests = [Row("gateway", 1), Row("id-a", 2), Row("id-b", 3), Row("unknown", 4), Row("id-gone", 5)],
            Ejected = [new("t1")],
        };
        Add(ledger, 0, report);
        Assert.That(
            string.Join(", ", ledger.Totals()!.Requests.Select(row => $"{row.Key.Caller} {row.Key.IsGateway} {row.Value.Total()}")),
            Is.EqualTo("gateway True 1, gateway False 2, shop/cron False 3, unknown False 9"));
        Assert.That(ledger.Totals()!.Ejected.Single().Value, Is.EqualTo(1));
        Assert.That(Add(ledger, 3600, report), Is.EqualTo(6), "idle series of existing callers stay");
        ledger.Add([], new ProxyConfig(), TimeSpan.FromHours(2));
        Assert.That(ledger.Totals(), Is.Null);
    }

    [Test]
    public void Totals_never_fall_and_never_exceed_what_was_served([Seeds(20)] int seed)
    {
        var (random, ledger) = (new Random(seed), new TrafficAccumulator(firstReadingIsBaseline: false));
        var (proxies, served, last) = (new Dictionary<string, long>(), 0L, 0L);
        for (var step = 0; step < 200; step++)
        {
            if (random.Next(5) == 0)
                proxies[$"p{step}"] = 0;
            foreach (var name in proxies.Keys.ToArray())
            {
                var more = random.Next(50);
                (proxies[name], served) = (proxies[name] + more, served + more);
                if (random.Next(8) == 0)
                    proxies.Remove(name);
            }
            var total = Add(ledger, step, [.. proxies.Where(_ => random.Next(6) > 0).Select(proxy => Report(proxy.Key, proxy.Value))]);
            Assert.That(total, Is.InRange(last, served));
            last = total;
        }
    }

    [TestCase(0.5, 0.00175)]
    [TestCase(0.999, 30)]
    public void Quantiles_are_interpolated_within_their_bucket(double quantile, double seconds) => Assert.That(
        RequestSums.Quantile([1, 98, .. new double[12], 1], quantile), Is.EqualTo(seconds).Within(1e-9));

    private static long Add(TrafficAccumulator ledger, int second, params ProxyReport[] reports)
    {
        ledger.Add([.. reports], Config, TimeSpan.FromSeconds(second));
        return ledger.Totals()?.Requests.Sum(row => row.Value.Total()) ?? 0;
    }

    private static ProxyReport Report(string instance, long requests) => new()
    {
        Instance = instance, Requests = [Row("gateway", requests)], Attempts = [new() { Service = Web, Attempts = requests }],
    };

    private static RequestCounters Row(string caller, long requests) =>
        new() { Service = Web, Caller = caller, Statuses = [0, requests, 0, 0, 0], Buckets = [requests] };
}
