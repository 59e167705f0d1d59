using Microsoft.Extensions.Logging;

namespace Orchestrator.NodeAgent.Discovery;

/// <summary>Registers this host for manager discovery. A stop leaves the entry, so a restart causes no gap.</summary>
/// <param name="desired">returns null while this host is not a manager</param>
internal sealed partial class RegistrationLoop(
    IManagerRegistry registry, Func<ManagerRegistration?> desired, TimeSpan ttl, TimeProvider time, ILogger logger)
{
    public static readonly TimeSpan Period = TimeSpan.FromMilliseconds(500);

    private readonly Backoff _retry = new(TimeSpan.FromSeconds(1), ttl / 3);
    private readonly Randomness _jitter = new();
    private volatile string _problem = "";

    /// <summary>Why the last registration failed; empty if it did not.</summary>
    public string Problem => _problem;

    public async Task RunAsync(CancellationToken ct)
    {
        while (true)
        {
            if (desired() is { } entry)
            {
                await RenewAsync(entry, ct);
                await DeregisterAsync(entry, ct);
            }
            else
                await Task.Delay(Period, time, ct);
        }
    }

    private async Task RenewAsync(ManagerRegistration entry, CancellationToken ct)
    {
        var (failures, isRegistered) = (0, false);
        while (desired() == entry)
        {
            var start = time.GetTimestamp();
            try
            {
                if (await registry.RegisterAsync(entry, ct) && !isRegistered)
                    LogRegistered(entry.Address);
                (failures, isRegistered, _problem) = (0, true, "");
            }
            catch (Exception e)
            {
                // Catches everything: a bad response from the registry must not crash the daemon.
                ct.ThrowIfCancellationRequested();
                if (e.Message != _problem)
                    LogNotRegistered(e.Message);
                (failures, isRegistered, _problem) = (failures + 1, false, e.Message);
                start = time.GetTimestamp();
            }
            var delay = failures == 0 ? ttl / 3 : _retry.Delay(failures, _jitter.Next());
            while (time.GetElapsedTime(start) < delay && desired() == entry)
                await Task.Delay(Period, time, ct);
        }
    }

    private async Task DeregisterAsync(ManagerRegistration entry, CancellationToken ct)
    {
        _problem = "";
        try
        {
            await registry.DeregisterAsync(entry, ct);
            LogDeregistered(entry.Address);
        }
        catch (Exception e)
        {
            ct.ThrowIfCancellationRequested();
            LogNotDeregistered(e.Message);
        }
    }

    [LoggerMessage(LogLevel.Information, "registered this manager for discovery, at {Address}")]
    private partial void LogRegistered(string address);

    [LoggerMessage(LogLevel.Warning, "cannot register this manager for discovery, retrying: {Problem}")]
    private partial void LogNotRegistered(string problem);

    [LoggerMessage(LogLevel.Information, "the former manager address {Address} is no longer registered for discovery")]
    private partial void LogDeregistered(string address);

    [LoggerMessage(LogLevel.Warning, "cannot remove this host's discovery entry, which will expire: {Problem}")]
    private partial void LogNotDeregistered(string problem);
}
