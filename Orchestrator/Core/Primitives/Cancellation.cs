namespace Orchestrator.Core.Primitives;

public static class Cancellation
{
    /// <summary>Cancels on another thread, so that callbacks do not run under the caller's lock.</summary>
    public static void CancelSoon(this CancellationTokenSource source) => source.CancelAfter(TimeSpan.Zero);

    /// <summary>Cancels, and waits until the tasks have ended. Their exceptions are ignored.</summary>
    public static async Task CancelAndWaitAsync(this CancellationTokenSource source, params IEnumerable<Task> tasks)
    {
        await source.CancelAsync();
        await Task.WhenAll(tasks).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Cancels, awaits the loop, and then disposes the source. The loop's exception is rethrown.</summary>
    public static async ValueTask CancelAndDisposeAsync(this CancellationTokenSource source, Task loop)
    {
        await source.CancelAsync();
        await loop;
        source.Dispose();
    }
}
