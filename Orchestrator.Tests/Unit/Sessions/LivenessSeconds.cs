namespace Orchestrator.Tests.Unit.Sessions;

internal static class LivenessSeconds
{
    /// <summary>Advances time one check interval at a time. One large jump would look like a stalled manager.</summary>
    public static async Task PassAsync(this FakeTimeProvider time, int seconds)
    {
        var interval = TimeSpan.FromSeconds(1);
        for (var second = 0; second < seconds; second++)
        {
            await time.UntilTimerAsync(interval);
            time.Advance(interval);
        }
        await time.UntilTimerAsync(interval);
    }
}
