using Orchestrator.NodeAgent.Networks;

namespace Orchestrator.Tests.Unit.Networks;

public sealed class RepairScheduleTests
{
    private const int Usual = 5;

    [Test]
    public void An_unchanged_host_is_repaired_at_every_tenth_check()
    {
        var schedule = new RepairSchedule();
        Assert.That(Enumerable.Range(0, 25).Where(_ => Check(schedule)).ToArray(), Is.EqualTo((int[])[0, 1, 11, 21]));
    }

    [TestCase(1)]
    [TestCase(Usual)]
    [TestCase(null)]
    public void A_change_is_repaired_at_the_next_check(int? notifications)
    {
        var schedule = new RepairSchedule();
        Assert.That(
            (Check(schedule), Check(schedule), Check(schedule), Check(schedule, before: notifications)),
            Is.EqualTo((true, true, false, true)));
    }

    [TestCase(Usual, Usual + 1)]
    [TestCase(null, null)]
    public void A_change_during_a_repair_causes_another(int? first, int? second)
    {
        var schedule = new RepairSchedule();
        Check(schedule, during: first);
        Check(schedule, during: second);
        Assert.That(Check(schedule), Is.True);
    }

    [Test]
    public void A_failed_repair_is_repeated()
    {
        var schedule = new RepairSchedule();
        Check(schedule);
        Check(schedule);
        Assert.That((schedule.IsDue(1), schedule.IsDue(0)), Is.EqualTo((true, true)));
    }

    private static bool Check(RepairSchedule schedule, int? before = 0, int? during = Usual)
    {
        var isDue = schedule.IsDue(before);
        if (isDue)
            schedule.Complete(during);
        return isDue;
    }
}
