using Microsoft.Extensions.Logging;

namespace Orchestrator.NodeAgent.Discovery;

/// <summary>Retries the discovery of managers with backoff. A change to a watched file resets the backoff.</summary>
/// <param name="action">for the log, such as "join a cluster"</param>
internal sealed partial class SearchRetry(
    string action, Backoff backoff, ImmutableArray<string> watchedFiles, TimeProvider time, ILogger logger)
{
    public static readonly TimeSpan Period = TimeSpan.FromMilliseconds(500);

    /// <summary>An unchanged problem is logged again after this time.</summary>
    private static readonly TimeSpan RelogInterval = TimeSpan.FromMinutes(10);

    private readonly Randomness _jitter = new();
    private volatile string _problem = "";

    /// <summary>Why the last attempt failed; empty if it did not, or while no discovery runs.</summary>
    public string Problem => _problem;

    /// <param name="round">returns the problem, or null</param>
    public async Task RunAsync(Func<bool> isNeeded, Func<CancellationToken, Task<string?>> round, CancellationToken ct)
    {
        var logged = 0L;
        for (var rounds = 1; isNeeded(); rounds++)
        {
            var stamps = Stamps();
            var problem = await TryAsync(round, ct) ?? "";
            if (problem.Length > 0 && isNeeded()
                && (problem != _problem || time.GetElapsedTime(logged) >= RelogInterval))
            {
                LogFailed(action, problem);
                logged = time.GetTimestamp();
            }
            _problem = problem;
            var (start, delay) = (time.GetTimestamp(), backoff.Delay(rounds, _jitter.Next()));
            while (isNeeded() && time.GetElapsedTime(start) < delay)
            {
                await Task.Delay(Period, time, ct);
                if (stamps.SequenceEqual(Stamps()))
                    continue;
                rounds = 0;
                break;
            }
        }
        _problem = "";
    }

    /// <summary>An attempt contacts untrusted servers, whose responses must not crash the daemon.</summary>
    private async Task<string?> TryAsync(Func<CancellationToken, Task<string?>> round, CancellationToken ct)
    {
        try
        {
            return await round(ct);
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
