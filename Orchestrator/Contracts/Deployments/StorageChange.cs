using Orchestrator.Core.Names;

namespace Orchestrator.Contracts;

/// <summary>The refusal of manifests whose services would mount another volume, and lose sight of their data.</summary>
public static class StorageChange
{
    public const string Cause =
        "a mount that is in use would get another volume, as when a PersistentVolume is added or removed";

    public static string Problem(IEnumerable<ServiceSpecDto> services) => string.Join(", ", services
        .Select(spec => spec.Labels?.GetValueOrDefault(WorkloadLabels.Origin) ?? $"service {spec.Name}")
        .Order(StringComparer.Ordinal)) + " would start on other data";

    public static string Fix(IEnumerable<ServiceSpecDto> services) =>
        "If you intend that, first delete the workload, which keeps its data: swarmnet service rm "
        + string.Join(' ', services.Select(spec => spec.Name));
}
