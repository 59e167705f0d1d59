using System.Globalization;
using Orchestrator.Control.Services;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.StoredData;

namespace Orchestrator.Control.Traffic;

internal enum CanaryStep
{
    Wait,
    Promote,
    RollBack,
    Pause,
}

/// <param name="Reason">contains no request counts, so it changes only when the awaited condition does</param>
internal sealed record CanaryVerdict(CanaryStep Step, string Reason);

/// <summary>Promotes or rolls back a canary by comparing its error rate with the old revision's. Pure.</summary>
public static class CanaryAnalysis
{
    /// <summary>Fewer failures are not significant, regardless of the error rate.</summary>
    private const int MinFailures = 5;

    /// <summary>A brief outage fails many requests at once, but in at most two polls.</summary>
    private const int MinFailingPolls = 3;

    private const int MinCrashes = 2;

    /// <summary>In standard deviations. It is high because the test is repeated after every poll.</summary>
    private const double Confidence = 3;

    /// <summary>From this error rate on, a canary is inconclusive even if the old revision fails as often.</summary>
    private const double BrokenRate = 0.5;

    /// <summary>Limits status updates, because each one causes a write, an event and a new service version.</summary>
    private static readonly TimeSpan MessageInterval = TimeSpan.FromMinutes(1);

    public static bool Applies(Service service) => CanarySplit.IsCanaryStage(service)
        && !service.UpdateStatus!.HasFailed && CanaryOptions.HasAnalysis(service.Spec);

    /// <returns>the same changes as <c>service promote</c> or <c>service abort</c>, a new message, or nothing</returns>
    public static ImmutableArray<Change> Decide(
        StateSnapshot state, Service service, CanaryEvidence evidence, DateTimeOffset now)
    {
        var (step, reason) = Evaluate(state, service, evidence, now);
        var (status, text) = (service.UpdateStatus!, $"{reason} ({FailureCounts(evidence)})");
        switch (step)
        {
            case CanaryStep.Promote:
                return SetStatus(Revisions.Promoted(status)
                    .WithMessage(StoredMessages.CanaryPromoted + text, UpdateReason.CanaryPromoted));
            case CanaryStep.RollBack when KeptVolumes.BlockerOfRollback(state, service) is null
                && Revisions.RollBack(state, service, $"canary rolled back: {text}", now) is { IsEmpty: false } back:
                return back;
            case CanaryStep.RollBack or CanaryStep.Pause:
                var paused = status.WithMessage($"canary not promoted: {text}; to continue: swarmnet service promote "
                    + $"{service.Spec.Name}{Namespaces.Flag(service.Namespace)}");
                return SetStatus(paused with { State = UpdateState.Paused, HasFailed = true });
            default:
                var waiting = status.WithMessage(StoredMessages.CanaryAnalysis + text, UpdateReason.CanaryAnalysis);
                // A new reason is written at once, and new request counts only after an interval. If the reason is
                // not stored, as in older records, it is read from the message.
                var lastWait = status.StoredWait.Length > 0 ? status.StoredWait : StoredMessages.WaitOf(status);
                var needsWrite = reason != lastWait
                    || (waiting.Message != status.Message && now - service.Meta.UpdatedAt >= MessageInterval);
                return needsWrite ? SetStatus(waiting with { State = UpdateState.Updating, StoredWait = reason }) : [];
        }

        ImmutableArray<Change> SetStatus(UpdateStatus next) => [Revisions.SetStatus(service, next, now)];
    }

    internal static CanaryVerdict Evaluate(
        StateSnapshot state, Service service, CanaryEvidence evidence, DateTimeOffset now)
    {
        var (spec, points) = (service.Spec, CanaryOptions.Tolerance.Of(service.Spec));
        var tolerance = Text($"{points:0.###} percentage point{(points == 1 ? "" : "s")}");
        if (RollbackReason(evidence, points, tolerance) is { } failure)
            return new(CanaryStep.RollBack, failure);
        var duration = CanaryOptions.Analysis.Of(spec);
        var limit = duration + ServiceOptions.UpdateDeadline.Of(spec);
        var isBeforeDeadline = now - evidence.Since < limit;
        var awaited = AwaitedPeriod() ?? MissingEvidence(evidence, spec, tolerance);
        if (awaited is null)
            return new(CanaryStep.Promote, evidence.Total.Canary.Attempts == 0
                ? "it received no requests, and none are required"
                : $"its error rate is at most {tolerance} above the old revision's");
        if (isBeforeDeadline)
            return new(CanaryStep.Wait, $"waiting for {awaited}");
        return new(StepAfterTimeout(spec), $"the analysis waited {Text(limit)} for {awaited}");

        // A restarted or moved canary restarts the period. That must not fail the update, so the deadline caps it.
        string? AwaitedPeriod()
        {
            if (ReadyAt(state, service) is not { } readyAt)
                return "the canary tasks to become ready";
            var start = new[] { readyAt + CanaryEvidence.WarmUp, evidence.Since }.Max();
            return isBeforeDeadline && now < start + duration
                ? $"the end of the analysis period of {Text(duration)}"
                : null;
        }
    }

    private static string? RollbackReason(CanaryEvidence evidence, double points, string tolerance)
    {
        if (IsWorse(evidence.Total, points))
            return $"its error rate exceeds the old revision's by more than {tolerance}";
        if (IsWorse(evidence.SinceSuccess, points)) // a canary that breaks late would not stand out in the total
            return Text($"its last {evidence.SinceSuccess.Canary.Failures} requests failed");
        return evidence.Crashed.Count >= MinCrashes ? Text($"its tasks crashed {evidence.Crashed.Count} times") : null;
    }

    /// <returns>what the analysis still waits for; null if the requests so far allow a promotion</returns>
    private static string? MissingEvidence(CanaryEvidence evidence, ServiceSpec spec, string tolerance)
    {
        var (canary, old, minimum) = (evidence.Total.Canary, evidence.Total.Old, CanaryOptions.MinRequests.Of(spec));
        if (evidence.MissingNodes > 0)
            return "all nodes to report their requests";
        if (canary.Attempts < minimum)
            return Text($"at least {minimum} requests to the canary");
        if (canary.ErrorRate >= BrokenRate)
            return "a conclusive result: most requests to the canary fail";
        if (evidence.SinceSuccess.Canary.Failures > 0)
            return "a conclusive result: the canary's last request failed";
        return canary.ErrorRate - old.ErrorRate > (CanaryOptions.Tolerance.Of(spec) / 100) + 1e-9
            ? $"a conclusive result: the error rates differ by more than {tolerance}, but possibly by chance"
            : null;
    }

    private static CanaryStep StepAfterTimeout(ServiceSpec spec) =>
        (spec.Update?.FailureAction ?? FailureAction.Pause) switch
        {
            FailureAction.Pause => CanaryStep.Pause,
            FailureAction.Rollback => CanaryStep.RollBack,
            FailureAction.Continue => CanaryStep.Promote,
        };

    /// <returns>when the last canary task started; null while one is missing or not ready</returns>
    private static DateTimeOffset? ReadyAt(StateSnapshot state, Service service)
    {
        var (tasks, upToDate) = (state.ActiveTasksOf(service.Id).ToList(), new UpToDate(state, service));
        var canaries = tasks.FindAll(task => task.Revision == service.TemplateRevision);
        var isComplete = canaries.Count >= service.UpdateStatus!.Canary
            || tasks.GroupBy(task => task.SlotKey).All(slot => slot.Any(upToDate.Includes));
        return isComplete && canaries.TrueForAll(task => task.Status.IsServing)
            ? canaries.Max(task => task.RunningSince)
            : null;
    }

    private static bool IsWorse(CanarySample sample, double points) =>
        sample is { Canary.Failures: >= MinFailures, FailingPolls: >= MinFailingPolls }
        && MinExcessRate(sample.Canary, sample.Old) > points / 100;

    /// <summary>
    /// The lower confidence bound of the difference of the error rates, from their Wilson intervals. An old revision
    /// without attempts counts as having no errors.
    /// </summary>
    private static double MinExcessRate(AttemptTally canary, AttemptTally old) =>
        canary.ErrorRate - old.ErrorRate - double.Hypot(WilsonMargin(canary, -1), WilsonMargin(old, 1));

    private static double WilsonMargin(AttemptTally tally, int side)
    {
        if (tally.Attempts == 0)
            return 0;
        var (rate, weight) = (tally.ErrorRate, Confidence * Confidence / tally.Attempts);
        var spread = Math.Sqrt((weight * rate * (1 - rate)) + (weight * weight / 4));
        return ((rate + (weight / 2) + (side * spread)) / (1 + weight)) - rate;
    }

    private static string FailureCounts(CanaryEvidence evidence) =>
        $"failed requests: canary {Text(evidence.Total.Canary)}, old revision {Text(evidence.Total.Old)}"
        + (evidence.MissingNodes > 0 ? Text($"; nodes that did not respond: {evidence.MissingNodes}") : "");

    private static string Text(AttemptTally tally) => Text($"{tally.Failures} of {tally.Attempts}")
        + (tally.Failures > 0 ? Text($" = {tally.ErrorRate * 100:0.##}%") : "");

    private static string Text(TimeSpan time) => DurationSyntax.Format(time.Ticks * TimeSpan.NanosecondsPerTick);

    private static string Text(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);
}
