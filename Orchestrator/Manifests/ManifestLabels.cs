namespace Orchestrator.Manifests;

public static class ManifestLabels
{
    /// <summary><c>Kind/name</c> of the object that a service, service name, secret or config comes from.</summary>
    public const string Origin = "com.swarmnet.manifest";
}
