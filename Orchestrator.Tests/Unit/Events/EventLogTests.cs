using Orchestrator.Control.Store;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Tests.Unit.Events;

public sealed class EventLogTests
{
    private static readonly DateTimeOffset Start = new(2026, 11, 20, 17, 0, 0, TimeSpan.Zero);

    [Test]
    public void Events_older_than_a_day_are_dropped_and_the_cutoff_is_recorded()
    {
        var log = EventLog.Empty.With([At(1, 0), At(2, 1)]).With([At(3, 24.5)]);
        Assert.That(Shown(log.After(EventCursor.Start)), Is.EqualTo("2-0 3-0"));
        Assert.That((log.LastDropped.ToString(), log.LastDroppedAt), Is.EqualTo(("1-0", Start)));
        log = log.With([At(4, 90)]);
        Assert.That(Shown(log.After(EventCursor.Start)), Is.EqualTo("4-0"));
    }

    [Test]
    public void Only_the_newest_events_up_to_the_limit_are_kept()
    {
        var log = EventLog.Empty;
        for (var index = 1UL; index <= 30; index++)
            log = log.With([.. Enumerable.Range(0, 1000).Select(number => At(index, 0, number))]);
        var kept = log.After(EventCursor.Start).ToArray();
        Assert.That((kept.Length, kept[0].Cursor.ToString()), Is.EqualTo((EventLog.Limit, "11-0")));
        Assert.That(log.LastDropped.ToString(), Is.EqualTo("10-999"));
        Assert.That(log.After(EventCursor.TryParse("30-997")!).Count(), Is.EqualTo(2));
        Assert.That(log.After(EventCursor.After(29)).Count(), Is.EqualTo(1000));
        Assert.That(log.After(EventCursor.After(30)), Is.Empty);
    }

    [Test]
    public void Two_successors_of_one_log_do_not_affect_each_other()
    {
        var log = EventLog.Empty.With([.. Enumerable.Range(0, 100).Select(number => At(1, 0, number))]);
        var (first, second) = (log.With([At(2, 0), At(3, 0)]), log.With([At(4, 0)]));
        Assert.That(log.After(EventCursor.After(1)), Is.Empty);
        Assert.That(Shown(first.After(EventCursor.After(1))), Is.EqualTo("2-0 3-0"));
        Assert.That(Shown(second.After(EventCursor.After(1))), Is.EqualTo("4-0"));
    }

    [Test]
    public void A_snapshot_preserves_all_events()
    {
        var log = EventLog.Empty.With([At(1, 0), At(2, 1)]).With([At(3, 24.5)]);
        var image = RecordSerializer.Deserialize<SerializedEvents>(RecordSerializer.Serialize(log.ToSerialized()));
        var read = EventLog.Of(image);
        Assert.That(RecordSerializer.Serialize(read.ToSerialized()), Is.EqualTo(RecordSerializer.Serialize(log.ToSerialized())));
        Assert.That(Shown(read.After(EventCursor.Start)), Is.EqualTo("2-0 3-0"));
    }

    [TestCase("")]
    [TestCase("5")]
    [TestCase("5-")]
    [TestCase("-1-2")]
    [TestCase("5-x")]
    public void An_invalid_cursor_parses_to_null(string text) => Assert.That(EventCursor.TryParse(text), Is.Null);

    private static ClusterEvent At(ulong index, double hours, int number = 0) => new()
    {
        Cursor = new EventCursor { Index = index, Number = number }, At = Start.AddHours(hours),
        Type = "service", Action = "update", Subject = "s", Attributes = StringMap.Empty.Add("name", "web"),
    };

    private static string Shown(IEnumerable<ClusterEvent> events) => string.Join(' ', events.Select(one => one.Cursor));
}
