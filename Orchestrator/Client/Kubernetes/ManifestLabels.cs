using Orchestrator.Core.Names;

namespace Orchestrator.Client.Kubernetes;

public static class ManifestLabels
{
    /// <summary><c>Kind/name</c> of the object that a service, service name, secret or config comes from.</summary>
    public const string Origin = WorkloadLabels.Origin;

    /// <summary>The name of the HorizontalPodAutoscaler that a service's autoscaling comes from.</summary>
    public const string Autoscaler = "com.swarmnet.manifest.autoscaler";
}
