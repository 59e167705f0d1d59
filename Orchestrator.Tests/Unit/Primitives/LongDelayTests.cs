namespace Orchestrator.Tests.Unit.Primitives;

public sealed class LongDelayTests
{
    [Test]
    public async Task A_wait_of_some_months_lasts_as_long()
    {
        var clock = new FakeTimeProvider();
        var waiting = LongDelay.DelayAsync(TimeSpan.FromDays(120), clock, CancellationToken.None);
        foreach (var part in new[] { 49, 49, 22 })
        {
            await clock.UntilTimerAsync(TimeSpan.FromDays(part));
            Assert.That(waiting.IsCompleted, Is.False);
            clock.Advance(TimeSpan.FromDays(part));
        }
        await waiting;
    }

    [Test]
    public void A_capped_timeout_fits_a_timer()
    {
        using var timer = new CancellationTokenSource(LongDelay.Capped(TimeSpan.FromHours(1440)), TimeProvider.System);
        Assert.That(timer.IsCancellationRequested, Is.False);
        Assert.That(LongDelay.Capped(Timeout.InfiniteTimeSpan), Is.EqualTo(Timeout.InfiniteTimeSpan));
    }
}
