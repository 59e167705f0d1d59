namespace Orchestrator.Client.Transport;

/// <summary>Selects a healthy manager by racing staggered probes, and uses it until it fails.</summary>
internal sealed class ManagerSelector(TlsTarget target, TimeProvider clock)
{
    /// <summary>The head start of a manager before the next one is tried too.</summary>
    private static readonly TimeSpan Stagger = TimeSpan.FromMilliseconds(300);

    /// <summary>Longer than a leader election.</summary>
    private static readonly TimeSpan RetryPeriod = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan MaxAgeForWrite = TimeSpan.FromSeconds(1);

    private volatile ChosenHost _preference = new(target.Hosts[0], null);
    private volatile bool _hasConnected;

    public string Current => _preference.Host;

    public void Confirm(string host) => (_preference, _hasConnected) = (new(host, clock.GetTimestamp()), true);

    public void Reject(string host) => _preference = new(HostsFrom(host).Skip(1).FirstOrDefault(host), null);

    /// <param name="isWrite">a write cannot be repeated, so it needs a manager that has just responded</param>
    /// <param name="probe">returns null for a healthy manager</param>
    /// <exception cref="CliException">no manager is available</exception>
    public async Task<string> ChooseAsync(
        bool isWrite, Func<string, CancellationToken, Task<ManagerFailure?>> probe, CancellationToken ct)
    {
        var known = _preference;
        if (target.Hosts.Count == 1
            || (known.ConfirmedAt is { } at && (!isWrite || clock.GetElapsedTime(at) < MaxAgeForWrite)))
            return known.Host;
        var start = clock.GetTimestamp();
        while (true)
        {
            List<ManagerFailure> failures = [];
            if (await RaceAsync(new(HostsFrom(known.Host)), probe, failures, ct) is { } host)
            {
                Confirm(host);
                return host;
            }
            var mayRecover = _hasConnected || failures.Exists(failure => failure.Code == ErrorCodes.NoLeader);
            if (!mayRecover || clock.GetElapsedTime(start) > RetryPeriod)
                throw ManagerFailure.Unreachable(target, failures);
            await Task.Delay(Stagger, clock, ct);
        }
    }

    private IEnumerable<string> HostsFrom(string first) =>
        target.Hosts.SkipWhile(host => host != first).Concat(target.Hosts.TakeWhile(host => host != first));

    private async Task<string?> RaceAsync(
        Queue<string> waiting, Func<string, CancellationToken, Task<ManagerFailure?>> probe,
        List<ManagerFailure> failures, CancellationToken ct)
    {
        using var race = CancellationTokenSource.CreateLinkedTokenSource(ct);
        List<(string Host, Task<ManagerFailure?> Probe)> running = [];
        try
        {
            while (waiting.Count + running.Count > 0)
            {
                if (waiting.TryDequeue(out var next))
                    running.Add((next, probe(next, race.Token)));
                await ((Task)Task.WhenAny(running.Select(entry => entry.Probe)))
                    .WaitAsync(waiting.Count > 0 ? Stagger : Timeout.InfiniteTimeSpan, clock, ct)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                ct.ThrowIfCancellationRequested();
                foreach (var done in running.FindAll(entry => entry.Probe.IsCompleted))
                {
                    running.Remove(done);
                    if (await done.Probe is not { } failure)
                        return done.Host;
                    failures.Add(failure);
                }
            }
            return null;
        }
        finally
        {
            await race.CancelAndWaitAsync(running.Select(entry => entry.Probe));
        }
    }

    private sealed record ChosenHost(string Host, long? ConfirmedAt);
}
