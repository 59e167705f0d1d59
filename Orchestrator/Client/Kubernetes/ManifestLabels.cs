namespace Orchestrator.Client.Kubernetes;

public static class ManifestLabels
{
    /// <summary>The name of the HorizontalPodAutoscaler that a service's autoscaling comes from.</summary>
    public const string Autoscaler = "com.swarmnet.manifest.autoscaler";
}
