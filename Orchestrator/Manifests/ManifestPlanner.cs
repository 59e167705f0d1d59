namespace Orchestrator.Manifests;

/// <summary>Translates Kubernetes objects into API requests. It neither reads nor changes the cluster.</summary>
public static class ManifestPlanner
{
    /// <exception cref="Compose.ComposeException">with all errors and warnings</exception>
    public static ManifestPlan Plan(ManifestInput input) => throw new NotImplementedException();
}
