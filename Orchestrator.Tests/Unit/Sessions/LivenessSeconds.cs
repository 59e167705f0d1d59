namespace Orchestrator.Tests.Unit.Sessions;

internal static class LivenessSeconds
{
    /// <summary>Lets time pass at the pace of a manager's looks: all at once it would have stood still.</summary>
    public static async Task PassAsync(this FakeTimeProvider time, int seconds)
    {
        var look = TimeSpan.FromSeconds(1);
        for (var second = 0; second < seconds; second++)
        {
            await time.UntilTimerAsync(look);
            time.Advance(look);
        }
        await time.UntilTimerAsync(look);
    }
}
