namespace Orchestrator.Core.Names;

public static class RolloutLabels
{
    /// <summary>Present on a workload with the update strategy <c>OnDelete</c>.</summary>
    public const string OnDelete = "com.swarmnet.manifest.on-delete";

    /// <summary>On a Kubernetes Service: a comma-separated <see cref="PortEntry"/> for each published port.</summary>
    public const string Published = "com.swarmnet.manifest.published";

    /// <param name="published">0 if the managers choose the number</param>
    /// <param name="port">the Service's own port</param>
    public static string PortEntry(uint published, uint port, string protocol) => $"{published}:{port}/{protocol}";
}
