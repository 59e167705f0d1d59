namespace Orchestrator.Control.Services;

public static class Restarts
{
    /// <summary>From this many consecutive failures on, a slot is in a crash loop.</summary>
    public const int CrashLoop = 3;

    /// <summary>The base of the exponential backoff if the policy's restart delay is zero.</summary>
    private static readonly TimeSpan MinBackoff = TimeSpan.FromMilliseconds(100);

    private static readonly TimeSpan MinInterval = TimeSpan.FromSeconds(1);

    private static readonly RestartPolicy OfFinishedStep = new() { Condition = RestartCondition.OnFailure };

    /// <summary>The task has finished and will not be restarted.</summary>
    public static bool IsFinal(StateSnapshot state, ServiceTask task) =>
        task.IsDesiredToRun() && task.Status.State.IsTerminal() && task.Status.State != TaskState.Orphaned
        && Next(task, PolicyFor(state, task)) is null;

    /// <summary>The service's current policy, not the one in the task's revision.</summary>
    public static RestartPolicy? PolicyFor(StateSnapshot state, ServiceTask task)
    {
        if (state.Service(task.ServiceId) is not { } service)
            return state.SpecOf(task).Template.Restart;
        return SetupSteps.HasFinished(service, task) ? OfFinishedStep : service.Spec.Template.Restart;
    }

    /// <summary>The desired state to display: Shutdown for a task that will not be restarted, unless it has reached its
    /// target state, which is Complete for a job. The stored desired state stays, so the task keeps its slot.</summary>
    public static TaskState DesiredOf(StateSnapshot state, ServiceTask task) =>
        task.Status.State != task.TargetState && IsFinal(state, task) ? TaskState.Shutdown : task.Desired;

    /// <returns>null if the policy allows no restart</returns>
    public static RestartRecord? Next(ServiceTask ended, RestartPolicy? policy)
    {
        var condition = policy?.Condition ?? RestartCondition.Any;
        if (ended.IsOfJob() && condition == RestartCondition.Any)
            condition = RestartCondition.OnFailure; // a job must be able to complete
        var succeeded = ended.Status.State == TaskState.Complete;
        if (condition == RestartCondition.None || (condition == RestartCondition.OnFailure && succeeded))
            return null;
        // Uses the managers' clock, because a node's clock may be wrong by any amount.
        var end = ended.Meta.UpdatedAt;
        if (!TaskExits.CountsAsFailure(ended))
            return AfterInterruption(ended, end);
        var attempts = AttemptsInWindow(ended, policy, end);
        if (policy?.MaxAttempts is { } max and > 0 && (ulong)attempts.Length >= max)
            return null;
        var delay = policy?.Delay ?? Defaults.RestartDelay;
        var failures = succeeded ? 0 : ConsecutiveFailures(ended);
        var wait = succeeded
            ? DelayAfterSuccess(delay)
            : DelayAfterFailure(delay, HasWindowedLimit(policy) ? 1 : failures, ended.Id);
        return new RestartRecord
        {
            Replaces = ended.Id,
            NotBefore = end + wait,
            Failures = failures, // consecutive failures, for the backoff
            Attempts = attempts.Add(end), // restart times, for the policy's MaxAttempts
            // The slot's total failures in this job run. Status.Restarts counts the container's in-place restarts.
            Failed = ended.IsOfJob() ? (ended.Restart?.Failed ?? 0) + ended.Status.Restarts + 1 : 0,
        };
    }

    /// <summary>Whether the policy would restart the unfinished task if it had failed at its last change.</summary>
    internal static bool HasAttemptLeft(ServiceTask task, RestartPolicy? policy) =>
        policy?.Condition != RestartCondition.None && (policy?.MaxAttempts is not ({ } max and > 0)
            || (ulong)AttemptsInWindow(task, policy, task.Meta.UpdatedAt).Length < max);

    private static int ConsecutiveFailures(ServiceTask ended) =>
        RanStably(ended) ? 1 : (ended.Restart?.Failures ?? 0) + 1;

    /// <summary>Restarts a task whose end is not a failure, without counting an attempt or backing off. The minimum
    /// interval prevents a restart loop while a host shuts down.</summary>
    private static RestartRecord AfterInterruption(ServiceTask ended, DateTimeOffset end)
    {
        var isRepeated = end < (ended.RunningSince ?? end) + MinInterval;
        var carriedOver = Replacement.RecordWithoutFailure(ended, isRepeated ? end + MinInterval : end);
        return carriedOver with
        {
            Failures = RanStably(ended) ? 0 : carriedOver.Failures,
            Failed = ended.IsOfJob() ? carriedOver.Failed + ended.Status.Restarts : 0,
        };
    }

    /// <summary>Enforces a minimum delay, so that a task that exits at once does not cause a busy loop.</summary>
    private static TimeSpan DelayAfterSuccess(TimeSpan delay) => delay > MinInterval ? delay : MinInterval;

    /// <summary>A policy that limits attempts per window gets no backoff, or it might never reach its limit.</summary>
    private static bool HasWindowedLimit(RestartPolicy? policy) =>
        policy is { MaxAttempts: > 0, Window: { } window } && window > TimeSpan.Zero;

    /// <summary>The first restart waits exactly the configured delay. Consecutive failures double it up to a cap, with
    /// jitter. The jitter is derived from the task's ID, so that the decision is repeatable.</summary>
    private static TimeSpan DelayAfterFailure(TimeSpan delay, int failures, TaskId ended)
    {
        if (failures == 1)
            return delay;
        var first = delay > MinBackoff ? delay : MinBackoff;
        var cap = first > Defaults.RestartDelayCap ? first : Defaults.RestartDelayCap;
        return new Backoff(first, cap).Delay(failures, StableHash.Fraction(ended.Value));
    }

    private static ImmutableArray<DateTimeOffset> AttemptsInWindow(
        ServiceTask ended, RestartPolicy? policy, DateTimeOffset end)
    {
        var attempts = ended.Restart?.Attempts ?? [];
        var window = policy?.Window ?? TimeSpan.Zero;
        if (window > TimeSpan.Zero)
            attempts = [.. attempts.Where(at => at > end - window)];
        // Keep only as many attempts as the policy's limit needs.
        var max = (int)Math.Min(policy?.MaxAttempts ?? 0, 1000);
        return attempts.Length > max ? attempts[^max..] : attempts;
    }

    public static bool RanStably(ServiceTask ended) =>
        ended.Status.State != TaskState.Rejected && ended.Meta.UpdatedAt - EarliestStartOf(ended) >= Defaults.StableRun;

    public static DateTimeOffset EarliestStartOf(ServiceTask task) =>
        task.Restart?.NotBefore > task.Meta.CreatedAt ? task.Restart.NotBefore : task.Meta.CreatedAt;
}
