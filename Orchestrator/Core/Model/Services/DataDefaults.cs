using Orchestrator.Core.Names;

namespace Orchestrator.Core.Model;

/// <summary>Selects the services whose data the managers keep where Swarm mode would lose or split it: in an image's
/// <c>VOLUME</c>, in a volume that replicas share, and at a writable host path. Pure.</summary>
public static class DataDefaults
{
    /// <summary>The value of <see cref="LabelNames.Semantics"/> that selects Swarm mode's behavior.</summary>
    public const string Swarm = LabelNames.SwarmSemantics;

    /// <summary>A Kubernetes workload keeps the behavior of Kubernetes.</summary>
    public static bool ApplyTo(ServiceSpec spec) =>
        spec.Labels.GetValueOrDefault(LabelNames.Semantics) != Swarm && !spec.Labels.ContainsKey(WorkloadLabels.Origin);

    /// <returns>an error if the label has another value; otherwise null</returns>
    public static string? Validate(ServiceSpec spec) =>
        spec.Labels.GetValueOrDefault(LabelNames.Semantics) is null or Swarm
            ? null
            : $"label {LabelNames.Semantics}: expected {Swarm}. Remove the label for the default behavior";
}
