using System.Collections.Concurrent;
using System.ComponentModel;

namespace Orchestrator.NodeAgent.Runtime.Processes;

/// <summary>Runs health checks. Results are not saved: after a daemon restart, tasks are "starting" again.</summary>
internal sealed class HealthMonitor(ChangeFeed feed, RunningChecks checks, TimeProvider time) : IAsyncDisposable
{
    private readonly ConcurrentDictionary<string, WatchedContainer> _entries = new(StringComparer.Ordinal);

    /// <summary>Adds health to the observation, and starts or stops the checks to match the task's state.</summary>
    internal ContainerObservation Track(ProcessPlan plan, ContainerObservation observed)
    {
        if (plan.HealthTest.IsEmpty)
            return observed;
        if (observed.State != ContainerState.Running)
            return observed with
            {
                Health = StopChecks(observed.ContainerId) ?? ContainerHealth.Starting,
                HealthOutput = _entries.GetValueOrDefault(observed.ContainerId)?.Output ?? "",
            };
        var entry = _entries.GetOrAdd(observed.ContainerId, static _ => new WatchedContainer());
        entry.Start(token => new HealthProbe(plan, observed.Pid, checks, time, line => entry.Output = line).RunAsync(
            observed.StartedAt ?? time.GetUtcNow(), health => Report(observed.ContainerId, entry, health), token));
        var newMounts = plan.Sandbox.Mounts.Where(mount => plan.NewMounts.Contains(mount.Target))
            .Select(mount => new NewMount(mount.Target, mount.Directory));
        return NewMount.WithChanges(
            observed with { Health = entry.Health, HealthOutput = entry.Output, NewMounts = [.. newMounts] });
    }

    internal ContainerHealth? StopChecks(string containerId)
    {
        if (!_entries.TryGetValue(containerId, out var entry))
            return null;
        entry.Stop();
        return entry.Health;
    }

    internal async Task RemoveAsync(string containerId)
    {
        if (_entries.TryRemove(containerId, out var entry))
            await entry.DisposeAsync();
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var entry in _entries.Values)
            await entry.DisposeAsync();
    }

    private void Report(string containerId, WatchedContainer entry, ContainerHealth health)
    {
        if (entry.Health == health)
            return;
        entry.Health = health;
        feed.Notify(containerId);
    }

    private sealed class WatchedContainer : IAsyncDisposable
    {
        private readonly CancellationTokenSource _lifetime = new();
        private readonly Lock _lock = new();
        private Task? _loop;
        private bool _stopped;

        internal ContainerHealth Health { get; set; } = ContainerHealth.Starting;

        internal string Output { get; set; } = "";

        internal void Start(Func<CancellationToken, Task> loop)
        {
            lock (_lock)
                if (!_stopped)
                    _loop ??= loop(_lifetime.Token);
        }

        internal void Stop()
        {
            lock (_lock)
            {
                if (_stopped)
                    return;
                _stopped = true;
                _lifetime.CancelSoon();
            }
        }

        public async ValueTask DisposeAsync()
        {
            Stop();
            try
            {
                await (_loop ?? Task.CompletedTask);
            }
            catch (OperationCanceledException)
            {
                // Expected after stopping.
            }
            _lifetime.Dispose();
        }
    }
}

/// <param name="onOutput">gets the last line of each failed check</param>
internal sealed class HealthProbe(
    ProcessPlan plan, int pid, RunningChecks checks, TimeProvider time, Action<string> onOutput)
{
    private static readonly TimeSpan DefaultInterval = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan DefaultStartInterval = TimeSpan.FromSeconds(5);

    private readonly TaskCommand _command = new(plan, pid, checks);

    internal async Task RunAsync(DateTimeOffset startedAt, Action<ContainerHealth> report, CancellationToken ct)
    {
        var tracker = new HealthTracker(plan.Health, startedAt);
        while (true)
        {
            var interval = tracker.IsInStartPeriod(time.GetUtcNow())
                ? OrDefault(plan.Health.StartInterval, DefaultStartInterval)
                : OrDefault(plan.Health.Interval, DefaultInterval);
            await LongDelay.DelayAsync(interval, time, ct);
            tracker = tracker.After(await SucceedsAsync(ct), time.GetUtcNow());
            report(tracker.Health);
        }
    }

    private async Task<bool> SucceedsAsync(CancellationToken ct)
    {
        ImmutableArray<string> command = plan.HealthTest is ["CMD-SHELL", var line]
            ? ["/bin/sh", "-c", line]
            : plan.HealthTest[1..];
        try
        {
            var timeout = LongDelay.Capped(OrDefault(plan.Health.Timeout, DefaultInterval));
            var result = await _command.RunAsync(command, timeout, time, ct);
            if (result is { ExitCode: not 0, LastLine.Length: > 0 })
                onOutput(result.LastLine);
            return result.ExitCode == 0;
        }
        catch (Exception e) when (e is Win32Exception or IOException)
        {
            return false;
        }
    }

    private static TimeSpan OrDefault(TimeSpan value, TimeSpan fallback) => value > TimeSpan.Zero ? value : fallback;
}
