using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Usage;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Api.Scheduling;

/// <summary>Validates the settings of the usage strategy (placement by measured load), and reads that load.</summary>
internal static class UsagePlacement
{
    /// <summary>Queries the leader only if one of the specs has the usage strategy.</summary>
    public static Task<UsageSnapshot> ReadAsync(
        ManagerContext manager, IEnumerable<ServiceSpec> specs, CancellationToken ct)
    {
        var state = manager.State;
        return manager.Usage is { } source
            && specs.Any(spec => SchedulingRequest.StrategyOf(spec, state) == SchedulingStrategy.Usage)
            ? source.ReadAsync(ct)
            : Task.FromResult(UsageSnapshot.Empty);
    }

    /// <returns>an error message or null</returns>
    public static string? Validate(ClusterSpec spec, ClusterSpec before) =>
        Changed(spec.Labels, before.Labels, LabelNames.UsageWeights) is { } text
            ? Error(LabelNames.UsageWeights, text, UsageOptions.ParseWeights(text).Expected)
            : null;

    public static void Check(NodeSpec spec, NodeSpec before)
    {
        if (Changed(spec.Labels, before.Labels, LabelNames.NodeWeight) is not { } text)
            return;
        if (Error(LabelNames.NodeWeight, text, UsageOptions.ParseNodeWeight(text).Expected) is { } error)
            throw ApiException.Bad(error);
    }

    /// <summary>A label that an older record holds without validation must not block other changes.</summary>
    private static string? Changed(
        ImmutableSortedDictionary<string, string> labels, ImmutableSortedDictionary<string, string> before,
        string name) =>
        labels.GetValueOrDefault(name) is { } text && text != before.GetValueOrDefault(name) ? text : null;

    private static string? Error(string label, string text, string? expected) =>
        expected is null ? null : $"label {label}: invalid value '{text}': expected {expected}";
}
