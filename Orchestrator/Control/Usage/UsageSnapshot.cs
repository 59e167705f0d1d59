namespace Orchestrator.Control.Usage;

/// <param name="At">when it arrived, by the leader's clock</param>
public sealed record NodeSample(DateTimeOffset At, UsageReport Report)
{
    /// <summary>Built on first use. A copy of this record with another report builds its own.</summary>
    private TaskIndex? _index;

    /// <summary>The host's smoothed usage, with its trend; null if the host could not be read.</summary>
    public UsageRates? Predicted { get; init; }

    public TaskSample? Of(TaskId task)
    {
        if (_index is not { } index || !ReferenceEquals(index.Report, Report))
        {
            index = new(Report, new(Report.Tasks.Length));
            for (var row = 0; row < Report.Tasks.Length; row++)
                index.Rows.TryAdd(Report.Tasks[row].TaskId, row);
            Volatile.Write(ref _index, index);
        }
        return index.Rows.TryGetValue(task, out var found) ? Report.Tasks[found] : null;
    }

    public bool Equals(NodeSample? other) =>
        other is not null && At == other.At && Report == other.Report && Predicted == other.Predicted;

    public override int GetHashCode() => HashCode.Combine(At, Report, Predicted);

    private sealed record TaskIndex(UsageReport Report, Dictionary<TaskId, int> Rows);
}

/// <param name="IsComplete">false if a node that may have served requests has not reported them</param>
public readonly record struct ServiceRequests(double PerSecond, int InFlight, bool IsComplete);

/// <summary>The leader's view of current usage. Immutable, not replicated, and without stale samples.</summary>
/// <remarks>Absent means unknown, not zero. Replaced about once a second at most: compare by reference.</remarks>
public sealed record UsageSnapshot
{
    /// <summary>Nothing is known, as just after a change of leader.</summary>
    public static UsageSnapshot Empty { get; } = new();

    public DateTimeOffset At { get; init; }

    public TimeSpan Period { get; init; }

    public IReadOnlyDictionary<NodeId, NodeSample> Nodes { get; init; } =
        ImmutableDictionary<NodeId, NodeSample>.Empty;

    /// <summary>The typical usage of one task of each service.</summary>
    public IReadOnlyDictionary<ServiceId, UsageRates> Averages { get; init; } =
        ImmutableDictionary<ServiceId, UsageRates>.Empty;

    public IReadOnlyDictionary<ServiceId, RequestSample> Requests { get; init; } =
        ImmutableDictionary<ServiceId, RequestSample>.Empty;

    public bool HasAllRequests { get; init; }

    /// <returns>null if the task was not in the latest report of its node</returns>
    public TaskSample? Of(ServiceTask task) =>
        task.NodeId is { } node && Nodes.TryGetValue(node, out var sample) ? sample.Of(task.Id) : null;

    public ServiceRequests RequestsOf(ServiceId service) => Requests.TryGetValue(service, out var sum)
        ? new(sum.PerSecond, sum.InFlight, HasAllRequests)
        : new(0, 0, HasAllRequests);
}
