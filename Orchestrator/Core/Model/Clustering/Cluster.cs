namespace Orchestrator.Core.Model;

[MessagePackObject]
public sealed record Cluster : StoreObject
{
    public const string DefaultName = "default";

    [Key(0)] public required ClusterId Id { get; init; }

    [Key(2)] public ClusterSpec Spec { get; init; } = new();

    /// <summary>PEM of the root certificate that every node trusts.</summary>
    [Key(3)] public string CaCertificate { get; init; } = "";

    /// <summary>PEM (PKCS 8) of the root's key. A secret: never shown, never logged.</summary>
    [Key(4)] public string CaKey { get; init; } = "";

    /// <summary>The complete join token, <c>SWMTKN-1-…</c>. Only the dedicated API shows join tokens.</summary>
    [Key(5)] public string WorkerToken { get; init; } = "";

    [Key(6)] public string ManagerToken { get; init; } = "";

    /// <summary>The highest network number allocated so far.</summary>
    [Key(7)] public int LastNetwork { get; init; }

    /// <summary>Null unless a CA rotation is in progress.</summary>
    [Key(8)] public CaRotation? Rotation { get; init; }

    /// <summary>The old CA's signature of the new CA for each recent or ongoing rotation, oldest first.</summary>
    [Key(9)] public ImmutableArray<CaCrossSignature> CrossSignatures { get; init; } = [];

    /// <summary>A secret, in hex, that signs the tags of pushed images. Empty until the first CA rotation.</summary>
    [Key(10)] public string TagKey { get; init; } = "";

    /// <summary>A secret, <c>SWMKEY-1-…</c>; empty unless <see cref="ClusterSpec.AutoLock"/> is set.</summary>
    [Key(11)] public string UnlockKey { get; init; } = "";

    /// <summary>Services created up to this time may have been stored without their Compose keys
    /// <c>privileged</c>, <c>devices</c> and <c>pid</c>. Null if there is no such service.</summary>
    [Key(12)] public DateTimeOffset? HostAccessIgnoredUntil { get; init; }

    /// <summary>The restores from a cluster backup that led to this cluster, oldest first.</summary>
    [Key(13)] public ImmutableArray<RestoreRecord> Restores { get; init; } = [];

    /// <summary>Nodes exchanged unencrypted overlay traffic at the time of an upgrade or in a restored backup.
    /// They may do so without the setting <c>allow-plain-overlay</c> until the leader clears this.</summary>
    [Key(14)] public bool HadPlainOverlay { get; init; }

    public override string Key => Id.Value;

    public override string? UniqueName => DefaultName;
}

/// <summary>Cluster settings. Ignored Swarm mode settings are stored so that clients can read them back.</summary>
[MessagePackObject]
public sealed record ClusterSpec
{
    [Key(0)] public ImmutableSortedDictionary<string, string> Labels { get; init; } = StringMap.Empty;

    [Key(1)] public int TaskHistoryLimit { get; init; } = Defaults.TaskHistoryLimit;

    [Key(2)] public TimeSpan HeartbeatPeriod { get; init; } = Defaults.HeartbeatPeriod;

    [Key(3)] public TimeSpan CertificateLifetime { get; init; } = Defaults.CertificateLifetime;

    [Key(4)] public ulong SnapshotInterval { get; init; } = 10_000;

    [Key(5)] public ulong LogEntriesForSlowFollowers { get; init; } = 500;

    [Key(6)] public SchedulingStrategy Strategy { get; init; }

    /// <summary>The fraction by which a node's CPU and memory may be overcommitted: 0.1 = 10% more.</summary>
    [Key(7)] public double Overcommit { get; init; }

    /// <summary>The pools for network subnets; empty = <see cref="Defaults.UnstoredAddressPools"/>.</summary>
    [Key(8)] public ImmutableArray<string> AddressPools { get; init; } = [];

    [Key(9)] public int SubnetSize { get; init; } = Defaults.SubnetSize;

    /// <summary>UDP port of the traffic between nodes.</summary>
    [Key(10)] public int DataPort { get; init; } = Defaults.DataPort;

    [Key(11)] public bool AutoLock { get; init; }

    /// <summary>Docker clients increment it to request a CA rotation.</summary>
    [Key(12)] public ulong ForceRotate { get; init; }

    /// <summary><c>USER:PASSWORD</c> or a bearer token for autoscaling queries. A secret: never shown.</summary>
    [Key(16)] public string PrometheusCredentials { get; init; } = "";

    /// <summary>The user has not chosen the stored <see cref="AddressPools"/>.</summary>
    [Key(17)] public bool HasDefaultPools { get; init; }
}
