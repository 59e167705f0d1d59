namespace Orchestrator.Client.Convergence;

/// <summary>While a command waits for services, prints why their tasks fail. Each cause is printed once.</summary>
internal sealed class FailureReporter(Invocation cli, ProgressPrinter? printer)
{
    /// <summary>Limits the length of the request URL, which lists the services.</summary>
    private const int MaxServices = 50;

    /// <summary>For a crash loop whose output differs each time. The failure that ends the wait is exempt.</summary>
    private const int MaxReportsPerService = 3;

    private readonly HashSet<TaskFailureDto> _fetched = [];
    private readonly HashSet<string> _printedCauses = new(StringComparer.Ordinal);
    private readonly Dictionary<string, int> _reportCounts = new(StringComparer.Ordinal);

    public async Task ReportAsync(IEnumerable<ObservedService> services, CancellationToken ct)
    {
        var suspects = services.Where(MayBeFailing).OrderByDescending(service => service.HasFailed)
            .ThenByDescending(service => service.State.Tasks.Any(task => task.HasExited)).Take(MaxServices).ToList();
        if (suspects.Count == 0)
            return;
        var failures = await cli.Api.ListFailuresAsync(suspects.Select(service => service.State.Name), ct);
        var isFinalReport = suspects[0].HasFailed; // a failed rollout sorts first, and ends the wait
        var unseen = failures.Where(failure => !_fetched.Contains(failure)
            && (isFinalReport || _reportCounts.GetValueOrDefault(failure.Service) < MaxReportsPerService));
        foreach (var report in await FailureReport.ReadAsync(cli.Api, unseen, ct))
        {
            _fetched.Add(report.Failure);
            if (!_printedCauses.Add(CauseOf(report)))
                continue;
            _reportCounts[report.Failure.Service] = _reportCounts.GetValueOrDefault(report.Failure.Service) + 1;
            printer?.Erase();
            report.WriteTo(cli.Error);
            await cli.Error.FlushAsync(ct);
        }
    }

    /// <summary>Removes the errors of tasks that have been printed from the texts that describe the service.</summary>
    public ObservedService WithoutReported(ObservedService service)
    {
        var errors = ErrorsOf(_fetched.Where(failure => failure.Service == service.State.Name));
        if (errors.Count == 0)
            return service;
        var slots = service.Progress.Slots.Select(slot => slot with
        {
            Reason = errors.Contains(SanitizedText.Of(slot.Reason))
                ? ""
                : Without(errors, slot.Reason).Replace(" times, last", " times", StringComparison.Ordinal)
                    .Replace(" UTC; last", " UTC", StringComparison.Ordinal),
        });
        return new(
            service.State with { UpdateMessage = Without(errors, service.State.UpdateMessage) },
            service.Progress with { Slots = [.. slots] },
            service.Rollout with { Message = Without(errors, service.Rollout.Message) });
    }

    public string WithoutReported(string message) => Without(ErrorsOf(_fetched), message);

    private static List<string> ErrorsOf(IEnumerable<TaskFailureDto> failures) =>
        [.. failures.Select(failure => SanitizedText.Of(failure.Err)).Where(error => error.Length > 0).Distinct()];

    private static string Without(List<string> errors, string text) => errors.OrderByDescending(error => error.Length)
        .Aggregate(text, (rest, error) => rest.Replace($": {error}", "", StringComparison.Ordinal));

    /// <summary>A deployment without problems makes no additional requests.</summary>
    private static bool MayBeFailing(ObservedService service) => service.HasFailed
        || (service.Rollout.Kind == RolloutPhase.Waiting
            && (service.State.WaitsForJob || service.State.UpdateState == "rollback_started"
                || service.State.Tasks.Any(task => task.Reason.Length > 0 || task.HasExited)));

    /// <summary>Digits in the output are ignored: timestamps and process ids differ in every attempt.</summary>
    private static string CauseOf(FailureReport report) => $"{report.Failure.Service}\n{report.Failure.Err}\n"
        + string.Concat(report.Output.Lines.SelectMany(line => line).Where(c => !char.IsAsciiDigit(c)));
}
