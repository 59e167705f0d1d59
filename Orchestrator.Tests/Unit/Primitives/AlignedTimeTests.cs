namespace Orchestrator.Tests.Unit.Primitives;

public sealed class AlignedTimeTests
{
    [TestCase(0, 2000)]
    [TestCase(750, 1250)]
    [TestCase(1996, 2004, Description = "the timer has fired early")]
    public void A_wait_ends_at_the_next_multiple_of_the_period(int nowMs, int expectedMs)
    {
        var time = new FakeTimeProvider();
        time.Advance(TimeSpan.FromMilliseconds(nowMs));

        Assert.That(time.UntilNext(TimeSpan.FromSeconds(2)).TotalMilliseconds, Is.EqualTo(expectedMs));
    }
}
