using System.Collections.Concurrent;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>
/// Requests a copy of an image from another node when its pull fails or stalls. The first to succeed cancels the other,
/// so a slow pull loses nothing. A failed attempt is retried while the other one is still running.
/// </summary>
internal sealed class PullFallback(TimeProvider time)
{
    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(15);

    /// <summary>Longer, because some engines report nothing while they unpack a layer.</summary>
    private static readonly TimeSpan StallTimeout = TimeSpan.FromSeconds(30);

    /// <summary>The registry or a peer may recover while the other one hangs.</summary>
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMinutes(1);

    /// <summary>Maps each timer to its image. Tasks share a pull, so its progress resets all their timers.</summary>
    private readonly ConcurrentDictionary<ITimer, string> _stallTimers = new();

    public void ReportProgress(string image)
    {
        foreach (var (timer, watched) in _stallTimers)
            if (watched == image)
                timer.Change(StallTimeout, Timeout.InfiniteTimeSpan);
    }

    /// <summary>The pull and copy functions return an error message, or an empty string on success.</summary>
    /// <returns>why both failed; empty if one succeeded</returns>
    public async Task<string> RunAsync(
        string image, Func<CancellationToken, Task<string>> pull, Func<CancellationToken, Task<string>> copy,
        CancellationToken ct)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var stalled = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var timer =
            time.CreateTimer(_ => stalled.TrySetResult(), null, StartTimeout, Timeout.InfiniteTimeSpan);
        _stallTimers[timer] = image;
        var pulling = pull(stop.Token);
        Task<string>? copying = null;
        try
        {
            if (await Task.WhenAny(pulling, stalled.Task) == pulling && await SucceedsAsync(pulling))
                return "";
            copying = copy(stop.Token);
            while (true)
            {
                var ended = await Task.WhenAny(pulling, copying);
                if (await SucceedsAsync(ended))
                    return "";
                var other = ended == pulling ? copying : pulling;
                if (await Task.WhenAny(other, Task.Delay(RetryInterval, time, stop.Token)) == other)
                    return await SucceedsAsync(other) ? "" : $"{await pulling}; {await copying}";
                ct.ThrowIfCancellationRequested();
                if (ended == pulling)
                    pulling = pull(stop.Token);
                else
                    copying = copy(stop.Token);
            }
        }
        finally
        {
            _stallTimers.TryRemove(timer, out _);
            await stop.CancelAndWaitAsync(pulling, copying ?? Task.CompletedTask);
        }
    }

    private static async Task<bool> SucceedsAsync(Task<string> attempt)
    {
        try
        {
            return (await attempt).Length == 0;
        }
        catch (RuntimeException e) when (e.Status() is not null)
        {
            return false; // the engine reports a registry's rate limit or outage as its own temporary failure
        }
    }
}
