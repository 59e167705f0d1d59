namespace Orchestrator.Control.Usage;

/// <summary>Filters a usage report: keeps only plausible values, and only tasks assigned to the node.</summary>
public static class UsageValidation
{
    private const double MaxCores = 1e5;
    private const double MaxBytes = 1e15;
    private const double MaxRequests = 1e9;

    /// <summary>Small enough for the sum over all nodes to fit an integer.</summary>
    private const int MaxInFlight = 1_000_000;

    public static UsageReport Check(UsageReport report, NodeId node, StateSnapshot state)
    {
        var requests = report.Requests.Take(UsageReport.MaxRows).DistinctBy(row => row.ServiceId)
            .Where(row => row is { PerSecond: >= 0 and <= MaxRequests, InFlight: >= 0 and <= MaxInFlight })
            .Select(row => row.Responses is null || IsPlausible(row.Responses) ? row : row with { Responses = null })
            .ToImmutableArray();
        return new UsageReport
        {
            Host = IsPlausible(report.Host) ? report.Host : null,
            Tasks = AssignedTasks(report.Tasks, node, state),
            Requests = requests.RemoveAll(row => state.Service(row.ServiceId) is null),
            LacksRequests = report.LacksRequests || requests.Length < report.Requests.Length,
            MemoryShortage = Math.Clamp(report.MemoryShortage, 0, (long)MaxBytes),
        };
    }

    private static ImmutableArray<TaskSample> AssignedTasks(
        ImmutableArray<TaskSample> samples, NodeId node, StateSnapshot state)
    {
        var assigned = state.TasksOn(node);
        var valid = ImmutableArray.CreateBuilder<TaskSample>(Math.Min(samples.Length, assigned.Count));
        var seen = new HashSet<string>(valid.Capacity, StringComparer.Ordinal);
        foreach (var sample in samples.AsSpan(0, Math.Min(samples.Length, UsageReport.MaxRows)))
            if (IsPlausible(sample.Rates) && sample.Window >= TimeSpan.Zero && sample.Window <= TimeSpan.FromDays(1)
                && assigned.TryGetValue(sample.TaskId.Value, out var task) && !task.Status.State.IsTerminal()
                && seen.Add(sample.TaskId.Value))
                // The stored ids are trusted, and sharing them saves two strings for each sample.
                valid.Add(sample with { TaskId = task.Id, ServiceId = task.ServiceId });
        return valid.DrainToImmutable();
    }

    private static bool IsPlausible(ResponseRates rates) => rates.Buckets.Length <= ResponseRates.BucketCount
        && rates.Buckets.Append(rates.Errors).All(rate => rate is >= 0 and <= MaxRequests);

    /// <summary>NaN matches no range.</summary>
    private static bool IsPlausible(UsageRates? rates) => rates is
    {
        Cpu: >= 0 and <= MaxCores, Memory: >= 0 and <= MaxBytes, NetworkIn: >= 0 and <= MaxBytes,
        NetworkOut: >= 0 and <= MaxBytes,
    };
}
