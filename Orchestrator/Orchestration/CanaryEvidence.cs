using Orchestrator.Model;

namespace Orchestrator.Orchestration;

/// <summary>What the leader has observed of one update's canary stage. A new leader starts again. Pure.</summary>
/// <param name="Since">the start of the observation</param>
internal sealed record CanaryEvidence(DateTimeOffset Since)
{
    /// <summary>
    /// A task without a readiness probe refuses connections until it listens. Its failures are forgiven if it responds
    /// within this time.
    /// </summary>
    public static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(5);

    public bool IsWarmingUp { get; init; }

    public AttemptTally Canary { get; init; }

    public AttemptTally Old { get; init; }

    /// <summary>The old revision's attempts since a canary task was seen ejected; null while none is.</summary>
    public AttemptTally? OldDuringEjection { get; init; }

    public bool IsOldEjected { get; init; }

    /// <summary>Nodes that did not respond to the last poll. Their attempts count once they do.</summary>
    public int MissingNodes { get; init; }

    /// <summary>The last totals of each node. The first ones only set the baseline: revisions can be reused.</summary>
    private ImmutableDictionary<NodeId, NodeTotals> Readings { get; init; } =
        ImmutableDictionary<NodeId, NodeTotals>.Empty;

    /// <param name="tasks">the service's tasks that are meant to run</param>
    /// <param name="poll">one report for each node</param>
    public CanaryEvidence With(
        Service service, IReadOnlyList<ServiceTask> tasks, IReadOnlyDictionary<NodeId, NodeTraffic> poll,
        DateTimeOffset at)
    {
        // An overtaken update may have left its own canaries, which are no standard to compare with.
        var (revision, from) = (service.TemplateRevision, service.UpdateStatus!.From);
        var oldRevision = tasks.Any(task => task.Revision == from) ? from
            : tasks.FirstOrDefault(task => task.Revision != revision)?.Revision ?? from;
        var (canary, old, readings) = (default(AttemptTally), default(AttemptTally), Readings.ToBuilder());
        foreach (var (node, traffic) in poll.Where(report => report.Value.Error.Length == 0))
        {
            var now = new NodeTotals(traffic.Epoch, [.. traffic.Attempts.Where(row => row.Service == service.Id)]);
            var before = Readings.GetValueOrDefault(node, now);
            canary = canary.Plus(now.Since(before, revision));
            old = old.Plus(now.Since(before, oldRevision));
            readings[node] = now;
        }
        var ejected = poll.Values.SelectMany(traffic => traffic.Ejected).ToHashSet();
        var isEjected = tasks.Any(task => task.Revision == revision && ejected.Contains(task.Id));
        var isWarmingUp = tasks.Any(task => task.Revision == revision && at < task.RunningSince + WarmUp);
        return this with
        {
            IsWarmingUp = isWarmingUp,
            Canary = isWarmingUp && !isEjected && canary.Failures < canary.Attempts ? default : Canary.Plus(canary),
            Old = Old.Plus(old),
            OldDuringEjection = isEjected ? OldDuringEjection?.Plus(old) ?? default(AttemptTally) : null,
            IsOldEjected = tasks.Any(task => task.Revision == oldRevision && ejected.Contains(task.Id)),
            MissingNodes = poll.Values.Count(traffic => traffic.Error.Length > 0),
            Readings = readings.ToImmutable(),
        };
    }

    private sealed record NodeTotals(DateTimeOffset Epoch, ImmutableArray<AttemptCounters> Rows)
    {
        public AttemptTally Since(NodeTotals before, ulong? revision) =>
            Of(revision).Since(before.Epoch == Epoch ? before.Of(revision) : default);

        private AttemptTally Of(ulong? revision) =>
            AttemptTally.Of(Rows.FirstOrDefault(row => row.Revision == revision));
    }
}
