using Orchestrator.Tests.Support.CommandLine;

namespace Orchestrator.Tests.Unit.Primitives;

public sealed class TimeSyntaxTests
{
    private static readonly DateTimeOffset Now = new(2026, 11, 20, 18, 0, 0, TimeSpan.Zero);
    private static readonly TimeZoneInfo Berlin = TimeZoneInfo.FindSystemTimeZoneById("Europe/Berlin");

    [TestCase("2026-11-20T17:00:00Z", "1795194000.000000000")]
    [TestCase("2026-11-20T17:00:00.5+01:00", "1795190400.500000000")]
    [TestCase("2026-11-20T17:00:00.123456700Z", "1795194000.123456700")]
    [TestCase("2026-11-20 17:00:00 UTC", "1795194000.000000000")]
    [TestCase("2026-11-20 15:30 -0130", "1795194000.000000000")]
    [TestCase("2026-11-20 18:00", "1795194000.000000000")]
    [TestCase("2026-11-20T18", "1795194000.000000000")]
    [TestCase("2026-11-20", "1795129200.000000000")]
    [TestCase("2026-07-01 2:00", "1782864000.000000000", Description = "summer time, although it is winter now")]
    [TestCase("10m", "1795197000.000000000")]
    [TestCase("2d", "1795024800.000000000")]
    [TestCase("1d12h", "1795068000.000000000")]
    [TestCase("36500d", "1.000000000")]
    [TestCase("1795197600.25", "1795197600.25")]
    public void A_time_is_a_date_an_age_or_Unix_seconds(string text, string expected) =>
        Assert.That(TimeSyntax.ToUnixSeconds(text, Now, Berlin), Is.EqualTo(expected));

    [Test]
    public void Anything_else_is_refused_with_examples(
        [Values("", "d", "2w", "-2d", "yesterday", "2027-02-30", "2027-01-04 25:00", "2027-01-04 03:00+15:00", "0001-01-01", "99999999999999999999")] string text) =>
        Assert.That(() => TimeSyntax.Parse(text, Now, Berlin), Throws.InstanceOf<FormatException>().With.Message.Contains("2d, '2027-01-04 03:00'"));

    [Test]
    public void A_stored_duration_has_no_days() =>
        Assert.That(() => DurationSyntax.ParseNanoseconds("2d"), Throws.InstanceOf<FormatException>());

    [TestCase("audit --since", "")]
    [TestCase("events --until", "")]
    [TestCase("route logs --until", "")]
    [TestCase("service logs --raw web --since", "")]
    [TestCase("network prune --force --filter", "until=")]
    public async Task Commands_read_a_date_in_the_clients_time_zone(string command, string prefix)
    {
        await using var daemon = (await FakeDaemon.StartAsync()).On("GET /services/web", """{"ID":"s","Spec":{"Name":"web"}}""");
        await CliRun.RunAsync(
            context => context with { Clock = new BerlinClock() }, ["-H", daemon.Address, .. command.Split(' '), $"{prefix}2026-11-20 18:00"]);
        Assert.That(daemon.Seen.Select(request => request.Query), Has.Some.Contains("1795194000"));
    }

    private sealed class BerlinClock : TimeProvider
    {
        public override TimeZoneInfo LocalTimeZone => Berlin;
    }
}
