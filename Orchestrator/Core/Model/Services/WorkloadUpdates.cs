using Orchestrator.Core.Names;

namespace Orchestrator.Core.Model;

/// <summary>Kubernetes' rules for updates apply to services from manifests.</summary>
public static class WorkloadUpdates
{
    public static bool AppliesTo(ServiceSpec spec) =>
        !spec.Mode.IsJob && spec.Labels.ContainsKey(WorkloadLabels.Origin);

    public static bool IsOnDelete(ServiceSpec spec) =>
        AppliesTo(spec) && spec.Labels.ContainsKey(RolloutLabels.OnDelete);
}
