using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Convergence;

/// <summary>
/// Follows the services of a stack until all have converged, one has failed, the time is over, or the user has seen
/// enough.
/// </summary>
/// <param name="label">a filter of labels that all its services have</param>
internal sealed class StackWatcher(Invocation run, string stack, KeyValuePair<string, string> label)
{
    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(500);

    private IReadOnlyList<ObservedService> _last = [];

    /// <summary>A failure suggests <c>stack rollback</c>, because other services may have changed too.</summary>
    public bool IsDeployment { get; init; }

    /// <param name="services">names of those that are waited for</param>
    /// <param name="unchanged">those that were not updated, so that a completed rollback is an earlier one</param>
    /// <param name="timeout">null = as long as it takes</param>
    /// <exception cref="CliException">paused, rolled back, failed for good, or not converged in time</exception>
    public async Task<int> WatchAsync(
        IEnumerable<string> services, IReadOnlySet<string> unchanged, ProgressPrinter? printer, TimeSpan? timeout,
        CancellationToken ct)
    {
        var trackers = services.ToImmutableSortedDictionary(
            name => name, name => new ConvergenceTracker(isRollback: unchanged.Contains(name)), StringComparer.Ordinal);
        var reader = new ServiceObserver(run, printer);
        var failures = new FailureReporter(run, printer);
        var poller = new Poller(run.Context.Clock, Period, line => printer?.Note(line))
        {
            OutageWarnings = () => _last.SelectMany(service => OutageWarnings.Of(service.Seen)),
        };
        try
        {
            return await poller.WithinAsync(timeout, PollAsync, ct)
                ? ExitCode.Ok
                : throw TimedOut(timeout ?? TimeSpan.Zero);
        }
        catch (OperationCanceledException) when (ct.IsCancellationRequested)
        {
            run.Error.WriteLine("Stopped watching. The deployment continues in the background.");
            run.Error.WriteLine($"Check progress: swarmnet stack ps {stack}");
            return ExitCode.Interrupted;
        }

        async Task<bool> PollAsync(CancellationToken token)
        {
            var seen = (await reader.ReadAllAsync(label, token))
                .ToDictionary(service => service.Name, StringComparer.Ordinal);
            if (trackers.Keys.FirstOrDefault(name => !seen.ContainsKey(name)) is { } gone)
                throw new CliException(ExitCode.NotFound, $"service {gone} was removed during the deployment");
            _last = [.. trackers.Select(pair => Judge(seen[pair.Key], pair.Value))];
            printer?.Show(_last);
            await failures.ReportAsync(_last, token);
            if (_last.Any(service => service.IsOver))
                throw Failed();
            return _last.All(service => service.IsConverged);
        }
    }

    private ObservedService Judge(Observation seen, ConvergenceTracker tracker)
    {
        var progress = ProgressEvaluator.Evaluate(seen);
        return new ObservedService(seen, progress, tracker.Step(seen, progress, run.Now));
    }

    /// <summary>The others go on, and may wait for this one for ever.</summary>
    private CliException Failed()
    {
        CliException[] failed =
        [
            .. _last.Where(service => service.IsOver)
                .Select(service => ConvergenceWatcher.Failed(service.Seen, service.Verdict, service.Progress)),
        ];
        foreach (var other in failed[..^1])
            run.Hints.Apply(other).WriteTo(run.Error);
        var last = failed[^1];
        if (!IsDeployment || !_last.Any(one => one.Verdict.Kind is VerdictKind.Paused or VerdictKind.RolledBack))
            return last;
        return new CliException(last.ExitCode, last.Message, last.Where,
            $"{last.Fix}\nUndo the whole deployment: swarmnet stack rollback {stack}");
    }

    private CliException TimedOut(TimeSpan timeout)
    {
        var time = DurationSyntax.Format(timeout.Ticks * TimeSpan.NanosecondsPerTick);
        var missing = _last.Where(service => !service.IsConverged).ToList();
        var count = _last.Count == 0 ? "" : $": {_last.Count - missing.Count} of {_last.Count} services converged";
        return new CliException(
            ExitCode.NotConverged, $"stack {stack} has not converged within {time}{count}",
            string.Join('\n', missing.Select(service =>
                $"{service.Seen.Name}: {service.Progress.Done} of {service.Progress.Total} tasks"
                + (ConvergenceWatcher.Reasons(service.Progress) is { } why ? $"\n  {why.Replace("\n", "\n  ",
                    StringComparison.Ordinal)}" : ""))),
            $"The deployment continues in the background. See: swarmnet stack ps {stack}");
    }
}
