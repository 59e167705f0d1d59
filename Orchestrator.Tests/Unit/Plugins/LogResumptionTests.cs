using Orchestrator.NodeAgent.Plugins;

namespace Orchestrator.Tests.Unit.Plugins;

public sealed class LogResumptionTests
{
    [Test]
    public void Resuming_at_any_line_yields_exactly_the_later_lines([Seeds(20)] int seed)
    {
        var (log, positions) = Generate(seed);
        for (var at = 0; at < log.Count; at++)
        {
            var (rest, hasGap) = Read(log, positions[at]);
            Assert.That(rest.Intersect(positions.Skip(at + 1)), Is.EqualTo(positions.Skip(at + 1)), $"after line {at}");
            if (!hasGap)
                Assert.That(rest, Has.Count.EqualTo(log.Count - at - 1), $"after line {at}");
        }
    }

    [Test]
    public void A_log_that_starts_after_the_position_has_a_gap([Values(0, 1)] int number)
    {
        List<LogLine> log = [Line(LogStream.Stdout, 10), Line(LogStream.Stderr, 20), Line(LogStream.Stdout, 30)];
        var position = new SinkPosition { Time = log[0].Timestamp, Stream = LogStream.Stdout, Number = number };
        var (whole, rotated) = (Read(log, position), Read(log[1..], position));
        Assert.That((whole.Positions.Count, whole.HasGap), Is.EqualTo((3 - number, false)));
        Assert.That((rotated.Positions.Count, rotated.HasGap), Is.EqualTo((2, true)));
    }

    [Test]
    public void A_log_that_has_older_lines_but_lacks_the_position_has_a_gap([Values(LogStream.Stdout, LogStream.Stderr)] LogStream stream)
    {
        var position = new SinkPosition { Time = Line(LogStream.Stdout, 20).Timestamp, Stream = LogStream.Stdout, Number = 1 };
        var (positions, hasGap) = Read([Line(stream, 10), Line(stream, 5000)], position);
        Assert.That((positions.Count, hasGap), Is.EqualTo((1, true)));
    }

    /// <summary>Times repeat, pause, and are slightly out of order across the streams.</summary>
    private static (List<LogLine> Log, List<SinkPosition> Positions) Generate(int seed)
    {
        var (random, now, log) = (new Random(seed), 0, new List<LogLine>());
        int[] steps = [0, 0, 1, 5, 700, 3000];
        while (log.Count < 40)
        {
            now += steps[random.Next(steps.Length)];
            log.Add(random.Next(2) == 0 ? Line(LogStream.Stdout, now) : Line(LogStream.Stderr, now - 3));
        }
        return (log, Read(log, null).Positions);
    }

    private static (List<SinkPosition> Positions, bool HasGap) Read(List<LogLine> log, SinkPosition? from)
    {
        var (resumption, positions, hasGap) = (new LogResumption(from), new List<SinkPosition>(), false);
        foreach (var line in log.Where(line => !(line.Timestamp < resumption.Since)))
            if (resumption.PositionIfNew(line, out var followsGap) is { } position)
            {
                positions.Add(position);
                hasGap |= followsGap;
            }
        return (positions, hasGap);
    }

    private static LogLine Line(LogStream stream, int milliseconds) => new()
    {
        TaskId = Assignments.Id(1), Stream = stream, Timestamp = DateTimeOffset.UnixEpoch.AddMilliseconds(milliseconds),
    };
}
