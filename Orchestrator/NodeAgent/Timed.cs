using System.Globalization;
using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.NodeAgent;

/// <summary>Runs runtime calls with a timeout. A timeout counts as an unavailable runtime.</summary>
internal static class Timed
{
    /// <exception cref="RuntimeException">the call failed, or took too long</exception>
    /// <exception cref="OperationCanceledException">only when <paramref name="ct"/> was cancelled</exception>
    public static async Task<T> RunAsync<T>(
        Func<CancellationToken, Task<T>> call, TimeSpan timeout, TimeProvider clock, CancellationToken ct)
    {
        using var deadline = new Deadline(timeout, clock, ct);
        try
        {
            return await call(deadline.Token).WaitAsync(deadline.Token);
        }
        catch (OperationCanceledException e) when (!ct.IsCancellationRequested)
        {
            var seconds = timeout.TotalSeconds.ToString("0", CultureInfo.InvariantCulture);
            throw RuntimeException.Unavailable($"the runtime did not respond within {seconds} s", e);
        }
        catch (Exception e) when (e is IOException or HttpRequestException or TimeoutException)
        {
            throw RuntimeException.Unavailable($"the runtime is not responding: {e.Message}", e);
        }
    }
}
