using Microsoft.Extensions.Logging;

namespace Orchestrator.NodeAgent.Discovery;

/// <summary>Retries the discovery of managers with backoff. A change to a watched file resets the backoff.</summary>
/// <param name="action">for the log, such as "join a cluster"</param>
internal sealed partial class SearchRetry(
    string action, Backoff backoff, ImmutableArray<string> watchedFiles, TimeProvider time, ILogger logger)
{
    public static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>An unchanged problem is logged again after this time.</summary>
    private static readonly TimeSpan RelogInterval = TimeSpan.FromMinutes(10);

    private readonly Randomness _jitter = new();
    private volatile string _problem = "";

    /// <summary>Why the last attempt failed; empty if it did not, or while no discovery runs.</summary>
    public string Problem => _problem;

    /// <param name="search">returns the problem, or null</param>
    public async Task RunAsync(Func<bool> isNeeded, Func<CancellationToken, Task<string?>> search, CancellationToken ct)
    {
        var loggedAt = 0L;
        for (var attempts = 1; isNeeded(); attempts++)
        {
            var stamps = Stamps();
            var problem = await TryAsync(search, ct) ?? "";
            if (problem.Length > 0 && isNeeded()
                && (problem != _problem || time.GetElapsedTime(loggedAt) >= RelogInterval))
            {
                LogFailed(action, problem);
                loggedAt = time.GetTimestamp();
            }
            _problem = problem;
            var (start, delay) = (time.GetTimestamp(), backoff.Delay(attempts, _jitter.Next()));
            while (isNeeded() && time.GetElapsedTime(start) < delay)
            {
                await Task.Delay(PollInterval, time, ct);
                if (stamps.SequenceEqual(Stamps()))
                    continue;
                attempts = 0;
                break;
            }
        }
        _problem = "";
    }

    /// <summary>An attempt contacts untrusted servers, whose responses must not crash the daemon.</summary>
    private async Task<string?> TryAsync(Func<CancellationToken, Task<string?>> search, CancellationToken ct)
    {
        try
        {
            return await search(ct);
        }
        catch (Exception e)
        {
            ct.ThrowIfCancellationRequested();
            LogUnexpected(e);
            return $"an internal error occurred ({e.GetType().Name}); see the daemon's log";
        }
    }

    private (DateTime, long)[] Stamps() => [.. watchedFiles.Select(SettingFile.Stamp)];

    [LoggerMessage(LogLevel.Warning, "cannot {Action} yet, retrying: {Problem}")]
    private partial void LogFailed(string action, string problem);

    [LoggerMessage(LogLevel.Error, "an internal error in swarmnet ended a search for managers")]
    private partial void LogUnexpected(Exception exception);
}
