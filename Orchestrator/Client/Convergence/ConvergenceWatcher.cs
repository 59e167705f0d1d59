using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Convergence;

/// <summary>Watches a service until it converges or fails, the timeout expires, or the user interrupts.</summary>
internal sealed class ConvergenceWatcher(Invocation cli, ProgressPrinter? printer)
{
    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(200);

    private ObservedService? _last;

    /// <summary>The command has changed the number of replicas, which also applies during a canary stage.</summary>
    public bool AwaitsReplicas { get; init; }

    public ServiceSnapshot? LastSeen => _last?.State;

    /// <param name="service">id or name</param>
    /// <param name="timeout">null waits indefinitely</param>
    /// <exception cref="CliException">paused, rolled back, failed permanently, or timed out</exception>
    public async Task<int> WatchAsync(string service, bool isRollback, TimeSpan? timeout, CancellationToken ct)
    {
        var observer = new ServiceObserver(cli);
        var failures = new FailureReporter(cli, printer);
        var reader = new RolloutReader(isRollback, AwaitsReplicas);
        var poller = new Poller(cli.Context.Clock, Period, line => printer?.Note(line))
        {
            OutageWarnings = () => OutageWarnings.Of(LastSeen),
        };
        try
        {
            if (await poller.WithinAsync(timeout, PollAsync, ct))
                return ExitCode.Ok;
            return _last is { HasReadyTasks: true }
                ? EndDuringMonitorPeriod(cli, "service", _last.State.Name)
                : throw TimedOut(service, timeout ?? TimeSpan.Zero);
        }
        catch (OperationCanceledException) when (ct.IsCancellationRequested)
        {
            var name = LastSeen?.Name ?? service;
            cli.Error.WriteLine("Stopped watching. The operation continues in the background.");
            cli.Error.WriteLine($"Check progress: swarmnet service ps {name}");
            return ExitCode.Interrupted;
        }

        async Task<bool> PollAsync(CancellationToken token)
        {
            _last = reader.Read(await observer.ReadAsync(service, token));
            await failures.ReportAsync([_last], token);
            var shown = failures.WithoutReported(_last);
            printer?.Show(shown.State, shown.Progress, shown.Rollout);
            if (_last.HasFailed)
                throw Failed(shown);
            return _last.IsConverged;
        }
    }

    /// <summary>A timeout that is shorter than the monitor period does not fail tasks that are ready.</summary>
    /// <param name="kind"><c>service</c> or <c>stack</c></param>
    public static int EndDuringMonitorPeriod(Invocation cli, string kind, string name)
    {
        cli.Error.WriteLine($"The tasks of {kind} {name} are ready, but the timeout ended before the monitor period.");
        cli.Error.WriteLine($"Check for later crashes: swarmnet {kind} ps {name}");
        return ExitCode.Ok;
    }

    public static CliException Failed(ObservedService observed)
    {
        var (service, progress, rollout) = observed;
        var message = rollout.Kind == RolloutPhase.RolledBack
            ? $"service {service.Name} was rolled back: {rollout.Message}"
            : $"service {service.Name}: {rollout.Message}";
        var hint = rollout.Kind switch
        {
            // Its rollback would run the earlier version on the data that this one has changed.
            RolloutPhase.Paused or RolloutPhase.Ended when service.HasFailedAsOneShot =>
                $"Correct the cause, and run it again: swarmnet service run {service.Name}",
            RolloutPhase.RolledBack => $"See why the new tasks failed: swarmnet service ps {service.Name}",
            RolloutPhase.Ended =>
                $"Correct the cause, and run it again: swarmnet service update --force {service.Name}",
            RolloutPhase.CrashLoop => $"The tasks are still restarted. See: swarmnet service logs {service.Name}",
            _ when service.UpdateState == "rollback_paused" => $"See why: swarmnet service ps {service.Name}",
            _ => $"Correct the cause and update again, or roll back: swarmnet service rollback {service.Name}",
        };
        return new CliException(ExitCode.NotConverged, message, Reasons(progress), hint);
    }

    private CliException TimedOut(string service, TimeSpan timeout)
    {
        var name = LastSeen?.Name ?? service;
        var time = DurationSyntax.Format(timeout);
        var count = _last?.Progress is { } progress ? $": {progress.Done} of {progress.Total} tasks converged" : "";
        return new CliException(
            ExitCode.NotConverged,
            $"service {name} has not converged within {time}{count}",
            _last is null ? null : Reasons(_last.Progress),
            $"The operation continues in the background. See: swarmnet service ps {name}");
    }

    public static string? Reasons(ServiceProgress progress)
    {
        var reasons = progress.Slots.Where(slot => slot.Reason.Length > 0)
            .GroupBy(slot => slot.Reason, StringComparer.Ordinal)
            .Select(group =>
                $"{group.First().Label}{(group.Count() > 1 ? $" and {group.Count() - 1} more" : "")}: {group.Key}")
            .Take(3).ToList();
        return reasons.Count == 0 ? null : string.Join('\n', reasons);
    }
}
