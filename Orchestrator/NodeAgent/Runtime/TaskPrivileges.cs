using Orchestrator.Core.Options;

namespace Orchestrator.NodeAgent.Runtime;

/// <summary>A task's access to its host and to the API, beyond its container spec.</summary>
public sealed record TaskPrivileges
{
    public bool Privileged { get; init; }

    public bool HostPid { get; init; }

    public ImmutableArray<HostDeviceMapping> Devices { get; init; } = [];

    /// <summary>Empty for none.</summary>
    public string AppArmorProfile { get; init; } = "";

    /// <summary>The engine's OCI runtime; empty for its default.</summary>
    public string Runtime { get; init; } = "";

    public HostRestrictions Restrictions { get; init; }

    /// <summary>The runtime gives writable volumes to this group. It is already among the container's groups.</summary>
    public int? FsGroup { get; init; }

    public bool RunAsNonRoot { get; init; }

    /// <summary>Null without a service account.</summary>
    public ServiceAccountFolder? ServiceAccount { get; init; }
}
