using Orchestrator.Control.Services;

namespace Orchestrator.Control.Traffic;

/// <summary>The proxied requests (attempts) to the canary and to the old revision over the same period.</summary>
/// <param name="FailingPolls">the number of polls of the nodes' counters in which the canary had failures</param>
internal readonly record struct CanarySample(AttemptTally Canary, AttemptTally Old, int FailingPolls)
{
    public CanarySample Plus(AttemptTally canary, AttemptTally old) =>
        new(Canary.Plus(canary), Old.Plus(old), FailingPolls + (canary.Failures > 0 ? 1 : 0));
}

/// <summary>Compares an update's canary with the old revision. A new leader starts counting from zero. Pure.</summary>
public sealed record CanaryEvidence(DateTimeOffset Since)
{
    /// <summary>A task's first seconds do not count: without a readiness probe, it may not be listening yet.</summary>
    public static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(5);

    /// <summary>All attempts while a canary task was ready and none was warming up.</summary>
    internal CanarySample Total { get; init; }

    /// <summary>The part of <see cref="Total"/> since the canary's last success. A canary that breaks late is ejected
    /// from load balancing and gets few requests, so its failures would barely change the total.</summary>
    internal CanarySample SinceSuccess { get; init; }

    public ImmutableHashSet<TaskId> Crashed { get; init; } = [];

    public int MissingNodes { get; init; }

    /// <summary>The end of the warm-up. Only intervals between polls that start at or after it are counted.</summary>
    private DateTimeOffset CountsFrom { get; init; }

    /// <summary>Each node's latest counters. The first reading is only a baseline: revisions can be reused.</summary>
    private ImmutableDictionary<NodeId, Poll> LastReadings { get; init; } =
        ImmutableDictionary<NodeId, Poll>.Empty;

    /// <param name="poll">one report for each node that is not down</param>
    public CanaryEvidence With(
        StateSnapshot state, Service service, IReadOnlyDictionary<NodeId, NodeTraffic> poll, DateTimeOffset pollStart)
    {
        var tasks = state.ActiveTasksOf(service.Id).ToList();
        var canaries = tasks.FindAll(task => task.Revision == service.TemplateRevision);
        var oldRevision = BaselineRevision(service, tasks);
        var countsFrom = StartOfCounting(canaries, pollStart);
        var readings = LastReadings.ToBuilder();
        AttemptTally canary = default, old = default;
        foreach (var (node, traffic) in poll.Where(report => report.Value.Error.Length == 0))
        {
            var latest = readings[node] =
                new Poll(pollStart, traffic.Epoch, [.. traffic.Attempts.Where(row => row.Service == service.Id)]);
            if (!LastReadings.TryGetValue(node, out var previous) || previous.At < countsFrom)
                continue;
            canary = canary.Plus(latest.AttemptsAfter(previous, service.TemplateRevision));
            old = old.Plus(latest.AttemptsAfter(previous, oldRevision));
        }
        var hadSuccess = canary.Failures < canary.Attempts;
        return this with
        {
            Total = Total.Plus(canary, old),
            SinceSuccess = hadSuccess ? default : SinceSuccess.Plus(canary, old),
            Crashed = Crashed.Union(canaries.Where(task => FollowsCrash(state, task))
                .Select(task => task.Restart!.Replaces)),
            MissingNodes = poll.Values.Count(traffic => traffic.Error.Length > 0),
            CountsFrom = countsFrom,
            LastReadings = readings.ToImmutable(),
        };
    }

    /// <summary>Postpones the counting until every canary task has warmed up, and while none is ready.</summary>
    private DateTimeOffset StartOfCounting(List<ServiceTask> canaries, DateTimeOffset pollStart) => canaries
        .Select(task => task.RunningSince + WarmUp).Append(CountsFrom)
        .Append(canaries.Exists(task => task.Status.IsServing) ? null : pollStart).Max()!.Value;

    /// <summary>Prefers the pre-update revision, since other tasks may be canaries of a superseded update.</summary>
    private static ulong? BaselineRevision(Service service, List<ServiceTask> tasks)
    {
        var previous = service.UpdateStatus!.From;
        if (tasks.Exists(task => task.Revision == previous))
            return previous;
        return tasks.Find(task => task.Revision != service.TemplateRevision)?.Revision ?? previous;
    }

    /// <summary>Whether the task replaces one that crashed. The failure count alone is no proof, because a moved task
    /// inherits it. A moved task usually runs before its predecessor is pruned from the history. So if the predecessor
    /// is gone and the task has not run yet, a crash is assumed.</summary>
    private static bool FollowsCrash(StateSnapshot state, ServiceTask task) => task.Restart is { Failures: > 0 }
        && (state.ReplacedTaskOf(task) is { } predecessor
            ? predecessor.Status.State == TaskState.Failed && TaskExits.CountsAsFailure(predecessor)
            : task.RunningSince is null);

    private sealed record Poll(DateTimeOffset At, DateTimeOffset Epoch, ImmutableArray<AttemptCounters> Rows)
    {
        // The epoch changes when the node's daemon restarts, which resets its counters.
        public AttemptTally AttemptsAfter(Poll before, ulong? revision) =>
            Of(revision).Since(before.Epoch == Epoch ? before.Of(revision) : default);

        private AttemptTally Of(ulong? revision) =>
            AttemptTally.Of(Rows.FirstOrDefault(row => row.Revision == revision));
    }
}
