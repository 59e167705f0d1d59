namespace Orchestrator.Core.Primitives;

public static class Cancellation
{
    /// <summary>Cancels on another thread, so that callbacks do not run under the caller's lock.</summary>
    public static void CancelSoon(this CancellationTokenSource source) => source.CancelAfter(TimeSpan.Zero);
}
