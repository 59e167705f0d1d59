using Orchestrator.Manager.Api.Doctor;
using Orchestrator.Manager.Api.Networks;
using Orchestrator.Manager.Leader.Backups;

namespace Orchestrator.Manager.Api;

/// <summary>This node's cluster membership and the commands that change it. Status reads do not block.</summary>
public interface ILocalNode
{
    LocalNodeStatus Status { get; }

    /// <summary>The engine and the host, as last seen.</summary>
    LocalEngine Engine { get; }

    /// <summary>Null where tasks run without Docker.</summary>
    ILocalNetworks? Networks { get; }

    /// <summary>Path of the socket of this host's Docker engine; null on a host without one.</summary>
    string? EngineSocket { get; }

    /// <summary>This node's view of a cluster network, also on a worker; null if unknown.</summary>
    RoutedNetwork? FindNetwork(NetworkId id);

    /// <summary>For a node without the cluster state; null if a manager is needed and none responds.</summary>
    Task<EngineUse?> ReadEngineUseAsync(EngineUseRequest request, CancellationToken ct);

    /// <summary>For a node without the cluster state; false unless the leader has removed the records.</summary>
    Task<bool> ReportDeletedVolumesAsync(DeletedVolumesReport report, CancellationToken ct);

    /// <summary>Makes this host the first manager of a new cluster.</summary>
    /// <remarks>With <see cref="InitCommand.ForceNewCluster"/>, the only manager of its existing cluster.</remarks>
    /// <returns>the node's id; the node record is readable on return</returns>
    /// <exception cref="ApiException">the attempt failed and was rolled back</exception>
    Task<string> InitAsync(InitCommand command, CancellationToken ct);

    /// <summary>Joins an existing cluster, and returns once this host is a member.</summary>
    /// <exception cref="ApiException">the attempt failed and was rolled back</exception>
    Task JoinAsync(JoinCommand command, CancellationToken ct);

    /// <exception cref="ApiException">the manager is not locked, or the key is wrong</exception>
    Task UnlockAsync(byte[] key, CancellationToken ct);

    /// <summary>Returns once this manager's disk uses the current unlock key, or no key if there is none.</summary>
    /// <exception cref="ApiException">the disk cannot be written</exception>
    Task ApplyUnlockKeyAsync(CancellationToken ct);

    Task LeaveAsync(bool force, CancellationToken ct);

    /// <summary>Makes this host the only manager of the cluster that a backup holds.</summary>
    /// <param name="backup">read completely before anything is written</param>
    /// <exception cref="ApiException">the attempt failed and was rolled back</exception>
    Task<RestoredCluster> RestoreAsync(RestoreCommand command, Stream backup, CancellationToken ct);

    /// <summary>The resource usage of local running tasks. Tasks that cannot be read in time are omitted.</summary>
    Task<ImmutableArray<TaskResourceUsage>> ReadUsageAsync(CancellationToken ct);

    /// <summary>The counters of this node's proxies; null without a proxy, or on timeout.</summary>
    Task<TrafficTotals?> ReadTrafficAsync(CancellationToken ct);

    Task<HostDiagnostics> CollectDiagnosticsAsync(CancellationToken ct);
}

public enum LocalNodeRole
{
    Inactive,
    Worker,
    Manager,
}

public sealed record LocalNodeStatus
{
    public LocalNodeRole Role { get; init; }

    /// <summary>Null while inactive.</summary>
    public NodeId? NodeId { get; init; }

    /// <summary>Null while inactive.</summary>
    public ClusterId? ClusterId { get; init; }

    public bool IsLocked { get; init; }

    public string Address { get; init; } = "";

    public ImmutableArray<RemoteManager> Managers { get; init; } = [];

    /// <summary>Why the node is unhealthy; empty if it is healthy.</summary>
    public string Error { get; init; } = "";

    /// <summary>The last attempt to open a session with the leader has failed.</summary>
    public bool IsDisconnected { get; init; }
}

/// <param name="Id">null until it is known</param>
/// <param name="Address"><c>ip:port</c></param>
public sealed record RemoteManager(NodeId? Id, string Address);

public sealed record InitCommand
{
    /// <summary><c>ip:port</c>. For each address here, empty selects the host's default.</summary>
    public string ListenAddress { get; init; } = "";

    public string AdvertiseAddress { get; init; } = "";

    public string DataPathAddress { get; init; } = "";

    public bool ForceNewCluster { get; init; }

    public Availability Availability { get; init; }

    public ClusterSpec Spec { get; init; } = new();
}

public sealed record JoinCommand
{
    public string ListenAddress { get; init; } = "";

    public string AdvertiseAddress { get; init; } = "";

    public string DataPathAddress { get; init; } = "";

    /// <summary>Managers to join, <c>ip:port</c>; at least one.</summary>
    public ImmutableArray<string> RemoteAddresses { get; init; } = [];

    /// <summary>A secret: never logged.</summary>
    public required string JoinToken { get; init; }

    public Availability Availability { get; init; }
}

public sealed record RestoreCommand
{
    public const int MaxBytes = StateBackup.MaxBytes;

    /// <summary>A secret: never logged.</summary>
    public required string Passphrase { get; init; }

    /// <summary><c>ip:port</c>. For each address here, empty selects the host's default.</summary>
    public string ListenAddress { get; init; } = "";

    public string AdvertiseAddress { get; init; } = "";
}

/// <param name="FormerManagers">nodes that were managers and are workers now</param>
public sealed record RestoredCluster(NodeId NodeId, DateTimeOffset TakenAt, int Services, int FormerManagers)
{
    public bool AutoLock { get; init; }

    /// <summary>When the cluster that wrote the backup was itself restored; null if it never was.</summary>
    public DateTimeOffset? LastRestoredAt { get; init; }
}
