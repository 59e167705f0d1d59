using Orchestrator.Control.Usage;
using Orchestrator.Control.Usage.History;
using Orchestrator.Control.Usage.Recommending;

namespace Orchestrator.Manager.Api.Usage;

internal static class UsageHistoryMapper
{
    /// <param name="annotations">the service's deployment and scaling events, which charts show as annotations</param>
    /// <param name="responses">null unless the service uses the proxy</param>
    public static UsageHistoryDto ToDto(
        Service service, UsageTimeline usage, UsageTimeline annotations, ResponseRates?[]? responses)
    {
        var sizing = ToDto(TaskSizing.Of(service.Spec.Template));
        return ToDto(usage) with
        {
            PeakTaskCpu = Values(usage, UsageMetric.PeakTaskCpu),
            PeakTaskMemory = Values(usage, UsageMetric.PeakTaskMemory),
            Errors = responses?.Select(rates => Rounded(rates?.Errors)).ToList(),
            P95Ms = responses?.Select(rates => Rounded(1000 * RequestSums.Quantile(rates?.Buckets ?? [], 0.95)))
                .ToList(),
            Marks = [.. annotations.Rows.OfType<HistoryRow>().Select(row => ToDto(row.Annotation))],
            Reserved = sizing.Reservations,
            Limit = sizing.Limits,
        };
    }

    public static UsageHistoryDto ToDto(Node node, NodeAllocation reserved, UsageTimeline usage) => ToDto(usage) with
    {
        Reserved = AmountsOf(reserved.NanoCpus, reserved.MemoryBytes),
        Limit = AmountsOf(node.Description.Resources.NanoCpus, node.Description.Resources.MemoryBytes),
    };

    public static RecommendationDto ToDto(Service service, ObservedUsage used, Recommendation recommendation) => new()
    {
        ServiceId = service.Id.Value,
        Name = service.Spec.Name,
        ObservedSeconds = (long)used.Duration.TotalSeconds,
        Provisional = recommendation.IsProvisional,
        Typical = AmountsOf(NanoCpusOf(used.Cpu), (long)used.Memory),
        Peak = AmountsOf(NanoCpusOf(used.PeakCpu), (long)used.PeakMemory),
        Current = ToDto(TaskSizing.Of(service.Spec.Template)),
        Proposed = recommendation.Proposed is { } proposed ? ToDto(proposed) : null,
        Notes = recommendation.Notes,
    };

    private static UsageHistoryDto ToDto(UsageTimeline usage) => new()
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

    private static UsageMarkDto ToDto(ChartAnnotation annotation) => new()
    {
        Time = DateTimeOffset.FromUnixTimeSeconds(annotation.Time),
        Deployments = annotation.Deployments,
        Revision = annotation.Deployments > 0 ? annotation.Revision : null,
        Scalings = annotation.Scalings,
        FromReplicas = annotation.Scalings > 0 ? annotation.From : null,
        ToReplicas = annotation.Scalings > 0 ? annotation.To : null,
    };

    private static TaskSizingDto ToDto(TaskSizing sizing) => new()
    {
        Reservations = AmountsOf(sizing.Cpu.Reservation, sizing.Memory.Reservation),
        Limits = AmountsOf(sizing.Cpu.Limit, sizing.Memory.Limit),
    };

    private static AmountsDto AmountsOf(long nanoCpus, long bytes) =>
        new() { NanoCpus = nanoCpus, MemoryBytes = bytes };

    private static long NanoCpusOf(double cores) => (long)Math.Round(cores * 1000) * 1_000_000;

    private static double?[] Values(UsageTimeline usage, UsageMetric metric) =>
        [.. usage.ValuesOf(metric).Select(value => Rounded(value))];

    private static double? Rounded(double? value) =>
        value is { } known && !double.IsNaN(known) ? Math.Round(known, known < 1000 ? 4 : 0) : null;
}
