namespace Orchestrator.Client.Kubernetes;

/// <summary>A Secret, ConfigMap or PersistentVolumeClaim that is in the cluster, but not in the manifests.</summary>
/// <param name="Stack">the stack that prefixes its names; null if it is from <c>apply</c>, or has no stack</param>
public sealed record ExistingObject(string Namespace, string Kind, string Name, string? Stack)
{
    /// <summary>The names of the Docker secrets or configs that hold its keys, one for each key.</summary>
    public ImmutableArray<string> Files { get; init; } = [];

    /// <summary>The data keys, except those that are known only by a hash in a secret's or config's name.</summary>
    public ImmutableArray<string> Keys { get; init; } = [];
}
