using Orchestrator.Client.Commands;
using Orchestrator.Client.Commands.Stacks;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Convergence;

/// <summary>Watches a stack until it converges or fails, the timeout expires, or the user interrupts.</summary>
internal sealed class StackWatcher(Invocation cli, string stack)
{
    public const string Unfinished = "unfinished";

    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(500);

    private IReadOnlyList<ObservedService> _last = [];
    private DeploymentStatusDto? _leaderStatus;

    /// <summary>The revision whose outcome the leader reports; null to await the verdict on each service.</summary>
    public ulong? Revision { get; init; }

    /// <summary>The <see cref="DeploymentStatusDto.State"/> that has ended the wait, or <see cref="Unfinished"/>.
    /// </summary>
    public string Outcome { get; private set; } = Unfinished;

    /// <summary>A failure suggests <c>stack rollback</c>, because other services may have changed too.</summary>
    public bool IsDeployment { get; init; }

    /// <inheritdoc cref="ServiceObserver.Hint"/>
    public ComposeHint? Hint { get; init; }

    /// <param name="unchanged">services that were not updated. A completed rollback of these is not a failure</param>
    /// <param name="timeout">null waits indefinitely</param>
    /// <exception cref="CliException">paused, rolled back, failed permanently, or timed out</exception>
    public async Task<int> WatchAsync(
        IEnumerable<string> services, IReadOnlySet<string> unchanged, ProgressPrinter? printer, TimeSpan? timeout,
        CancellationToken ct)
    {
        var readers = services.ToImmutableSortedDictionary(
            name => name, name => new RolloutReader(isRollback: unchanged.Contains(name)), StringComparer.Ordinal);
        var observer = new ServiceObserver(cli) { Hint = Hint };
        var start = cli.Context.Clock.GetTimestamp();
        var failures = new FailureReporter(cli, printer);
        var poller = new Poller(cli.Context.Clock, Period, line => printer?.Note(line))
        {
            OutageWarnings = () => _last.SelectMany(service => OutageWarnings.Of(service.State)),
        };
        try
        {
            if (await poller.WithinAsync(timeout, PollAsync, ct))
            {
                Outcome = _leaderStatus?.State ?? DeploymentStatusDto.Succeeded;
                return ExitCode.Ok;
            }
            return OnlyMonitorPeriodRemains
                ? ConvergenceWatcher.EndDuringMonitorPeriod(cli, "stack", stack)
                : throw TimedOut(timeout ?? TimeSpan.Zero, failures);
        }
        catch (OperationCanceledException) when (ct.IsCancellationRequested)
        {
            cli.Error.WriteLine("Stopped watching. The deployment continues in the background.");
            cli.Error.WriteLine($"Check progress: swarmnet stack ps {stack}");
            return ExitCode.Interrupted;
        }

        async Task<bool> PollAsync(CancellationToken token)
        {
            // Read the status first, so that the services read afterwards explain its outcome.
            _leaderStatus = Revision is { } number ? await ReadStatusAsync(number, token) : null;
            if (IsDeployment && _last.Count == 0 && _leaderStatus is { State: DeploymentStatusDto.Succeeded } done
                && unchanged.IsSupersetOf(readers.Keys)) // there is no progress to show
            {
                cli.Warn(done.Warnings);
                return true;
            }
            var observed = (await observer.ReadAllAsync(StackNames.Filter(stack), token))
                .ToDictionary(service => service.Name, StringComparer.Ordinal);
            var removedName = readers.Keys.FirstOrDefault(name => !observed.ContainsKey(name));
            if (_leaderStatus?.State == DeploymentStatusDto.Superseded)
                throw EndAs(DeploymentStatusDto.Superseded, Superseded(removedName));
            if (_leaderStatus is null && removedName is not null)
                throw Removed($"service {removedName}");
            _last = [.. readers.Where(pair => observed.ContainsKey(pair.Key))
                .Select(pair => Evaluate(observed[pair.Key], pair.Value))];
            await failures.ReportAsync(_last, token);
            var shown = _last.Select(failures.WithoutReported).ToList();
            printer?.Show(shown, cli.Context.Clock.GetElapsedTime(start));
            if (_leaderStatus is null ? _last.Any(service => service.HasFailed) : HasLeaderFailed)
                throw EndAs(DeploymentStatusDto.Failed, Failed(shown, failures));
            cli.Warn(_leaderStatus?.Warnings);
            return _leaderStatus is null
                ? _last.All(service => service.IsConverged)
                : _leaderStatus.State != DeploymentStatusDto.Running;
        }
    }

    private bool OnlyMonitorPeriodRemains => Revision is null
        ? _last.Count > 0 && _last.All(service => service.HasReadyTasks)
        : _leaderStatus?.Code == RolloutDto.Monitoring;

    private bool HasLeaderFailed => _leaderStatus?.State == DeploymentStatusDto.Failed;

    private async Task<DeploymentStatusDto> ReadStatusAsync(ulong number, CancellationToken ct) =>
        await OptionalCall.TryAsync(() => cli.Api.GetDeploymentAsync(stack, number, ct), e => e.Status == 404)
        ?? throw Removed($"stack {stack}");

    private CliException EndAs(string outcome, CliException error)
    {
        Outcome = outcome;
        return error;
    }

    private CliException Removed(string subject) =>
        EndAs(DeploymentStatusDto.Superseded, new(ExitCode.NotFound, $"{subject} was removed during the deployment"));

    private CliException Superseded(string? removed) => new(
        removed is null ? ExitCode.NotConverged : ExitCode.NotFound,
        $"revision {Revision} of stack {stack} was superseded by {_leaderStatus!.Message}",
        removed is null ? null : $"service {removed} was removed during the deployment",
        $"Nothing further is pruned. See: swarmnet stack history {stack}");

    private ObservedService Evaluate(ServiceSnapshot snapshot, RolloutReader reader)
    {
        var service = reader.Read(snapshot);
        return _leaderStatus?.State == DeploymentStatusDto.Succeeded && !service.IsConverged
            ? service with { Rollout = new RolloutState(RolloutPhase.Converged) }
            : service;
    }

    /// <summary>A deployment has its own rule for crash loops, and does not wait for scheduled runs.</summary>
    private bool ExplainsFailure(ObservedService service) => service.HasFailed
        && (_leaderStatus is null || (service.Rollout.Kind != RolloutPhase.CrashLoop && !service.State.IsScheduled));

    /// <summary>A failed service ends the wait: the others continue, but may wait for it forever.</summary>
    private CliException Failed(List<ObservedService> services, FailureReporter failures)
    {
        var failed = services.FindAll(ExplainsFailure);
        if (failed.Count == 0)
            return new CliException(
                ExitCode.NotConverged, failures.WithoutReported(SanitizedText.Of(_leaderStatus!.Message ?? "")), null,
                _leaderStatus.Hint ?? DeploymentHint ?? $"See why: swarmnet stack ps {stack}");
        // A service without a failed task is only paused by the one-shot that it awaits.
        var causes = failed.Exists(HasFailedItself) ? failed.FindAll(HasFailedItself) : failed;
        var errors = causes.ConvertAll(ConvergenceWatcher.Failed);
        var waiting = string.Join(", ", failed.Except(causes).Select(service => service.State.Name));
        string?[] details =
        [
            errors[0].Where, .. errors.Skip(1).SelectMany(error => new[] { error.Message, error.Where }),
            waiting.Length > 0 ? $"Not updated as a result: {waiting}" : null,
        ];
        return new CliException(
            ExitCode.NotConverged, errors[0].Message, string.Join('\n', details.OfType<string>()),
            DeploymentHint ?? errors[0].Fix);
    }

    private static bool HasFailedItself(ObservedService service) => service.Rollout.Kind != RolloutPhase.Paused
        || service.State.HasFailedAsOneShot
        || service.State.Tasks.Any(task => task.HasExited || task.Reason.Length > 0);

    /// <summary>The leader reports whether a rollback is possible only for a deployment that it executes.</summary>
    private string? DeploymentHint
    {
        get
        {
            if (!IsDeployment)
                return null;
            var canRollBack = _leaderStatus?.CanRollBack
                ?? _last.Any(service => service.Rollout.Kind is RolloutPhase.Paused or RolloutPhase.RolledBack);
            return canRollBack
                ? $"Correct the cause and deploy again, or undo the deployment: swarmnet stack rollback {stack}"
                : "Correct the cause, and deploy again.";
        }
    }

    private CliException TimedOut(TimeSpan timeout, FailureReporter failures)
    {
        var time = DurationSyntax.Format(timeout);
        var waiting = _last.Where(service => !service.IsConverged).ToList();
        var count = _last.Count == 0 ? "" : $": {_last.Count - waiting.Count} of {_last.Count} services converged";
        var details = new List<string>();
        foreach (var (observed, progress, _) in waiting)
        {
            details.Add($"{observed.Name}: {progress.Done} of {progress.Total} tasks");
            if (ConvergenceWatcher.Reasons(progress) is { } reasons)
                details.AddRange(reasons.Split('\n').Select(reason => $"  {reason}"));
        }
        if (_leaderStatus?.Message is { } message)
            details.Add(failures.WithoutReported(SanitizedText.Of(message)));
        return new CliException(
            ExitCode.NotConverged, $"stack {stack} has not converged within {time}{count}", string.Join('\n', details),
            $"The deployment continues in the background. See: swarmnet stack ps {stack}");
    }
}
