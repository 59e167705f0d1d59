namespace Orchestrator.Manager.Api.Common;

/// <summary>Size limits for specs, so that a single request cannot overload the cluster.</summary>
internal static class Limits
{
    public const int NameLength = 63;
    public const int HostnameLength = 253;
    public const int ImageLength = 1024;
    public const ulong Replicas = 1_000_000;
    public const int LabelBytes = 256 * 1024;
    public const int EnvironmentBytes = 1024 * 1024;
    public const int Ports = 1000;
    public const int Networks = 100;
    public const int Aliases = 100;
    public const int Mounts = 1000;
    public const int Constraints = 256;

    /// <summary>The length of base64-encoded registry credentials.</summary>
    public const int RegistryAuth = 16 * 1024;
}
