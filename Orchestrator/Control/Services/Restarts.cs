using Orchestrator.Control.Store;

namespace Orchestrator.Control.Services;

/// <summary>Whether and when an ended task is followed by another.</summary>
internal static class Restarts
{
    /// <summary>A slot that has failed so often in a row is not about to be ready.</summary>
    public const int CrashLoop = 3;

    /// <summary>
    /// Where doubling starts from when the user asked for no delay: the second restart in a row waits this long.
    /// </summary>
    private static readonly TimeSpan SmallestStep = TimeSpan.FromMilliseconds(100);

    private static readonly TimeSpan LeastAfterSuccess = TimeSpan.FromSeconds(1);

    /// <summary>It has ended, and its slot stays as it is: no other task follows by itself.</summary>
    public static bool IsLast(StateSnapshot state, ServiceTask task) =>
        task.Desired <= TaskState.Complete && task.Status.State.IsTerminal() && task.Status.State != TaskState.Orphaned
        && Next(task, PolicyFor(state, task)) is null;

    /// <summary>As the service says it now, whatever it said when the task was made.</summary>
    public static RestartPolicy? PolicyFor(StateSnapshot state, ServiceTask task) =>
        (state.Service(task.ServiceId)?.Spec ?? state.SpecOf(task)).Template.Restart;

    /// <summary>
    /// What people are told that the managers want of the task. One that has ended for good keeps its slot in the
    /// state, where <see cref="ServiceTask.Desired"/> stays as it was; to be told that it is to run would be wrong.
    /// </summary>
    public static TaskState DesiredOf(StateSnapshot state, ServiceTask task) =>
        task.Status.State != task.Goal && IsLast(state, task) ? TaskState.Shutdown : task.Desired;

    /// <returns>null = the policy wants no restart: the slot stays as it is</returns>
    public static RestartRecord? Next(ServiceTask ended, RestartPolicy? policy)
    {
        var condition = policy?.Condition ?? RestartCondition.Any;
        if (ended.Run > 0 && condition == RestartCondition.Any)
            condition = RestartCondition.OnFailure; // a job is there to come to an end
        var succeeded = ended.Status.State == TaskState.Complete;
        if (condition == RestartCondition.None || (condition == RestartCondition.OnFailure && succeeded))
            return null;
        // By the managers' clock: a node's own may be wrong by any amount.
        var end = ended.Meta.UpdatedAt;
        if (!TaskEnds.Counts(ended))
            return AfterInterruption(ended, end);
        var attempts = Counted(ended, policy, end);
        if (policy?.MaxAttempts is { } most and > 0 && (ulong)attempts.Length >= most)
            return null;
        var asked = policy?.Delay ?? Defaults.RestartDelay;
        var failures = succeeded ? 0 : RanStably(ended) ? 1 : (ended.Restart?.Failures ?? 0) + 1;
        return new RestartRecord
        {
            Replaces = ended.Id,
            NotBefore = end
                + (succeeded ? AfterSuccess(asked) : Delay(asked, IsBounded(policy) ? 1 : failures, ended.Id)),
            Failures = failures,
            Attempts = attempts.Add(end),
            Failed = ended.Run == 0 ? 0 : (ended.Restart?.Failed ?? 0) + ended.Status.Restarts + 1,
        };
    }

    /// <summary>
    /// Uses no attempt and adds no backoff. The short delay spares a host that is shutting down a loop of starts.
    /// </summary>
    private static RestartRecord AfterInterruption(ServiceTask ended, DateTimeOffset end)
    {
        var moved = Replacement.Move(ended, end + LeastAfterSuccess);
        return moved with
        {
            Failures = RanStably(ended) ? 0 : moved.Failures,
            Failed = ended.Run == 0 ? 0 : moved.Failed + ended.Status.Restarts,
        };
    }

    /// <summary>As asked; but what ends as soon as it has started must not keep its node busy with starts.</summary>
    private static TimeSpan AfterSuccess(TimeSpan asked) => asked > LeastAfterSuccess ? asked : LeastAfterSuccess;

    /// <summary>
    /// So many attempts within a time: it ends a row of failures by itself, if they come as fast as it was written for.
    /// </summary>
    private static bool IsBounded(RestartPolicy? policy) =>
        policy is { MaxAttempts: > 0, Window: { } window } && window > TimeSpan.Zero;

    /// <summary>
    /// The first restart waits exactly as long as asked; failures in a row double that, up to a cap, with
    /// jitter. The jitter comes from the task's id, so that deciding again gives the same moment again.
    /// </summary>
    private static TimeSpan Delay(TimeSpan asked, int failures, TaskId ended)
    {
        if (failures == 1)
            return asked;
        var first = asked > SmallestStep ? asked : SmallestStep;
        var cap = first > Defaults.RestartDelayCap ? first : Defaults.RestartDelayCap;
        return new Backoff(first, cap).Delay(failures, StableHash.Fraction(ended.Value));
    }

    private static ImmutableArray<DateTimeOffset> Counted(ServiceTask ended, RestartPolicy? policy, DateTimeOffset end)
    {
        var attempts = ended.Restart?.Attempts ?? [];
        var window = policy?.Window ?? TimeSpan.Zero;
        if (window > TimeSpan.Zero)
            attempts = [.. attempts.Where(at => at > end - window)];
        // More than the policy's limit never matters; without a limit only the window needs them.
        var most = (int)Math.Min(policy?.MaxAttempts ?? 0, 1000);
        return attempts.Length > most ? attempts[^most..] : attempts;
    }

    public static bool RanStably(ServiceTask ended)
    {
        var start = ended.Restart is { } restart && restart.NotBefore > ended.Meta.CreatedAt
            ? restart.NotBefore
            : ended.Meta.CreatedAt;
        return ended.Status.State != TaskState.Rejected && ended.Meta.UpdatedAt - start >= Defaults.StableRun;
    }
}
