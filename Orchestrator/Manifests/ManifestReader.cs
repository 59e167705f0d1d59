namespace Orchestrator.Manifests;

/// <summary>Splits files into objects.</summary>
public static class ManifestReader
{
    /// <summary>Whether the file holds Kubernetes objects rather than a Compose file. It need not be valid.</summary>
    public static bool IsManifest(byte[] content) => throw new NotImplementedException();

    /// <summary>Skips empty documents and unpacks lists.</summary>
    /// <exception cref="Compose.ComposeException">a file is invalid</exception>
    public static ImmutableArray<Manifest> Read(IEnumerable<ManifestFile> files) => throw new NotImplementedException();
}
