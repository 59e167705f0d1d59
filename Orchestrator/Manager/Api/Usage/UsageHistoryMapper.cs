using Orchestrator.Contracts;
using Orchestrator.Control.Store;
using Orchestrator.Control.Usage;
using Orchestrator.Control.Usage.History;
using Orchestrator.Control.Usage.Recommending;

namespace Orchestrator.Manager.Api.Usage;

internal static class UsageHistoryMapper
{
    /// <param name="marks">the service's deployment and scaling events, which charts show as annotations</param>
    public static UsageHistoryDto Write(Service service, UsageTimeline usage, UsageTimeline marks)
    {
        var sizing = Write(TaskSizing.Of(service.Spec.Template));
        return Write(usage) with
        {
            PeakTaskCpu = Values(usage, UsageMetric.PeakTaskCpu),
            PeakTaskMemory = Values(usage, UsageMetric.PeakTaskMemory),
            Marks = [.. marks.Rows.OfType<HistoryRow>().Select(row => Write(row.Mark))],
            Reserved = sizing.Reservations,
            Limit = sizing.Limits,
        };
    }

    public static UsageHistoryDto Write(Node node, NodeUsage reserved, UsageTimeline usage) => Write(usage) with
    {
        Reserved = AmountsOf(reserved.NanoCpus, reserved.MemoryBytes),
        Limit = AmountsOf(node.Description.Resources.NanoCpus, node.Description.Resources.MemoryBytes),
    };

    public static RecommendationDto Write(Service service, ObservedUsage used, Recommendation recommendation) => new()
    {
        ServiceId = service.Id.Value,
        Name = service.Spec.Name,
        ObservedSeconds = (long)used.Duration.TotalSeconds,
        Provisional = recommendation.IsProvisional,
        Typical = AmountsOf(NanoCpusOf(used.Cpu), (long)used.Memory),
        Peak = AmountsOf(NanoCpusOf(used.PeakCpu), (long)used.PeakMemory),
        Current = Write(TaskSizing.Of(service.Spec.Template)),
        Proposed = recommendation.Proposed is { } proposed ? Write(proposed) : null,
        Notes = recommendation.Notes,
    };

    private static UsageHistoryDto Write(UsageTimeline usage) => new()
    {
        Start = DateTimeOffset.FromUnixTimeSeconds(usage.Start),
        StepSeconds = usage.Step,
        Cpu = Values(usage, UsageMetric.Cpu),
        Memory = Values(usage, UsageMetric.Memory),
        NetworkIn = Values(usage, UsageMetric.NetworkIn),
        NetworkOut = Values(usage, UsageMetric.NetworkOut),
        Requests = Values(usage, UsageMetric.Requests),
        Tasks = Values(usage, UsageMetric.Tasks),
    };

    private static UsageMarkDto Write(HistoryMark mark) => new()
    {
        Time = DateTimeOffset.FromUnixTimeSeconds(mark.Time),
        Deployments = mark.Deployments,
        Revision = mark.Deployments > 0 ? mark.Revision : null,
        Scalings = mark.Scalings,
        FromReplicas = mark.Scalings > 0 ? mark.From : null,
        ToReplicas = mark.Scalings > 0 ? mark.To : null,
    };

    private static TaskSizingDto Write(TaskSizing sizing) => new()
    {
        Reservations = AmountsOf(sizing.Cpu.Reservation, sizing.Memory.Reservation),
        Limits = AmountsOf(sizing.Cpu.Limit, sizing.Memory.Limit),
    };

    private static AmountsDto AmountsOf(long nanoCpus, long bytes) =>
        new() { NanoCpus = nanoCpus, MemoryBytes = bytes };

    private static long NanoCpusOf(double cores) => (long)Math.Round(cores * 1000) * 1_000_000;

    private static double?[] Values(UsageTimeline usage, UsageMetric metric) =>
    [
        .. usage.ValuesOf(metric).Select(value =>
            float.IsNaN(value) ? (double?)null : Math.Round(value, value < 1000 ? 4 : 0)),
    ];
}
