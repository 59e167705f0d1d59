using System.Globalization;

namespace Orchestrator.Client.Commands.Usage;

/// <summary>The resource usage of a task, or the total of a service or a node.</summary>
/// <param name="Nodes">the hosts that run the tasks, or the node itself</param>
/// <param name="Limit">0 if any task is unlimited</param>
internal sealed record UsageRow(
    string Name, IReadOnlyList<string> Nodes, int Tasks, AmountsDto Reserved, AmountsDto Limit)
{
    private const string Unknown = "--";

    /// <summary>Percent of one core; null if unknown.</summary>
    public double? CpuPercent { get; init; }

    /// <summary>The sum of the available readings; null if there are none.</summary>
    public TaskReadingDto? Use { get; init; }

    public string Node => string.Join(",", Nodes);

    public string Cpu => CpuPercent is { } percent
        ? percent.ToString("0.00", CultureInfo.InvariantCulture) + "%"
        : Unknown;

    public string CpuReserved => Reserved.NanoCpus > 0 ? Amounts.OfCpus(Reserved.NanoCpus) : Unknown;

    public string CpuLimit => Limit.NanoCpus > 0 ? Amounts.OfCpus(Limit.NanoCpus) : Unknown;

    public string Memory => Use is null ? Unknown : Amounts.OfBytes(Use.MemoryBytes);

    public string MemoryReserved => Reserved.MemoryBytes > 0 ? Amounts.OfBytes(Reserved.MemoryBytes) : Unknown;

    public string MemoryLimit => Limit.MemoryBytes > 0 ? Amounts.OfBytes(Limit.MemoryBytes) : Unknown;

    public string NetworkBytes => Pair(Use?.ReceivedBytes, Use?.SentBytes);

    public string DiskBytes => Pair(Use?.ReadBytes, Use?.WrittenBytes);

    public string Processes => Use?.Processes.ToString(CultureInfo.InvariantCulture) ?? Unknown;

    private static string Pair(long? first, long? second) => first is null && second is null
        ? Unknown
        : $"{Amounts.OfBytes(first ?? 0)} / {Amounts.OfBytes(second ?? 0)}";
}

/// <summary>Builds rows from two usage samples. The earlier one is only used to compute the CPU rate.</summary>
internal sealed class UsageRows(UsageDto before, UsageDto now)
{
    private readonly Dictionary<string, TaskReadingDto?> _before =
        before.Tasks.ToDictionary(task => task.Id, task => task.Use, StringComparer.Ordinal);

    private readonly Dictionary<string, string> _hosts =
        now.Nodes.ToDictionary(node => node.Id, node => node.Hostname, StringComparer.Ordinal);

    public IEnumerable<UsageRow> OfTasks() => now.Tasks.Select(task => Row(task.Name, [task], LimitOf([task])));

    public IEnumerable<UsageRow> OfServices() => now.Tasks
        .GroupBy(task => task.Service, StringComparer.Ordinal)
        .Select(tasks => Row(tasks.Key, [.. tasks], LimitOf([.. tasks])));

    /// <summary>A node's limit is its capacity.</summary>
    public IEnumerable<UsageRow> OfNodes()
    {
        var tasks = now.Tasks.ToLookup(task => task.NodeId, StringComparer.Ordinal);
        return now.Nodes.Select(node => Row(node.Hostname, [.. tasks[node.Id]], new AmountsDto
        {
            NanoCpus = node.NanoCpus, MemoryBytes = node.MemoryBytes,
        }) with { Nodes = [node.Hostname] });
    }

    private UsageRow Row(string name, IReadOnlyList<TaskUsageDto> tasks, AmountsDto limit)
    {
        var reserved = new AmountsDto
        {
            NanoCpus = tasks.Sum(task => task.Reserved.NanoCpus),
            MemoryBytes = tasks.Sum(task => task.Reserved.MemoryBytes),
        };
        string[] hosts =
        [
            .. tasks.Select(task => _hosts.GetValueOrDefault(task.NodeId, task.NodeId)).Distinct()
                .Order(NaturalOrder.Instance),
        ];
        return new UsageRow(name, hosts, tasks.Count, reserved, limit)
        {
            CpuPercent = Sum(tasks.Select(CpuPercentOf)),
            Use = SumOf([.. tasks.Select(task => task.Use).OfType<TaskReadingDto>()]),
        };
    }

    private static AmountsDto LimitOf(IReadOnlyList<TaskUsageDto> tasks) => new()
    {
        NanoCpus = tasks.All(task => task.Limit.NanoCpus > 0) ? tasks.Sum(task => task.Limit.NanoCpus) : 0,
        MemoryBytes = tasks.All(task => task.Limit.MemoryBytes > 0) ? tasks.Sum(task => task.Limit.MemoryBytes) : 0,
    };

    /// <returns>null unless the task is in both samples</returns>
    private double? CpuPercentOf(TaskUsageDto task)
    {
        if (task.Use is not { } use || _before.GetValueOrDefault(task.Id) is not { } earlier)
            return null;
        var elapsed = (use.ReadAt - earlier.ReadAt).TotalNanoseconds;
        return elapsed > 0 ? 100 * Math.Max(0, use.CpuNanoseconds - earlier.CpuNanoseconds) / elapsed : null;
    }

    private static TaskReadingDto? SumOf(IReadOnlyList<TaskReadingDto> readings) => readings.Count == 0 ? null : new()
    {
        MemoryBytes = readings.Sum(reading => reading.MemoryBytes),
        Processes = readings.Sum(reading => reading.Processes),
        ReadBytes = Sum(readings.Select(reading => reading.ReadBytes)),
        WrittenBytes = Sum(readings.Select(reading => reading.WrittenBytes)),
        ReceivedBytes = Sum(readings.Select(reading => reading.ReceivedBytes)),
        SentBytes = Sum(readings.Select(reading => reading.SentBytes)),
    };

    /// <returns>null if all values are null, where LINQ's Sum would return 0</returns>
    private static T? Sum<T>(IEnumerable<T?> values)
        where T : struct, System.Numerics.INumber<T>
    {
        T? sum = null;
        foreach (var value in values)
            sum = value is { } known ? (sum ?? T.Zero) + known : sum;
        return sum;
    }
}
