namespace Orchestrator.Core.Images;

/// <summary>Registry requests through the host's Docker engine, which has its own insecure registries, certificates,
/// mirrors and proxy.</summary>
public interface IEngineRegistryClient
{
    /// <returns>null if the host has no engine, or the request fails</returns>
    Task<RegistryImage?> FindAsync(ImageName image, RegistryCredentials? credentials, CancellationToken ct);

    Task<bool> TryLoginAsync(RegistryCredentials credentials, CancellationToken ct);
}
