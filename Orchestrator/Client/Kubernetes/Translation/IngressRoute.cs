using Orchestrator.Client.Kubernetes.Schema;

namespace Orchestrator.Client.Kubernetes.Translation;

/// <param name="Name">the host and the path prefix</param>
/// <param name="Options">from the annotations of its Ingress</param>
internal sealed record IngressRoute(string Name, Workload Backend, uint Port, Field Field, OptionSet Options)
{
    public string Host => Name.Split('/')[0];

    public string Path => Name[Host.Length..];

    public required Field AuthUrl { get; init; }

    public bool StripsPrefix { get; init; }

    public bool HasTls { get; init; }

    /// <summary>The names of the secrets with the certificate chain and the private key.</summary>
    public string[] Certificate { get; init; } = [];
}
