namespace Orchestrator.Core.Model;

/// <summary>A row of the replicated store: immutable, versioned, found by its key.</summary>
[UnionTag(typeof(Cluster), 0)]
[UnionTag(typeof(Node), 1)]
[UnionTag(typeof(Service), 2)]
[UnionTag(typeof(ServiceRevision), 3)]
[UnionTag(typeof(ServiceTask), 4)]
[UnionTag(typeof(SwarmNetwork), 5)]
[UnionTag(typeof(AttachedContainer), 6)]
[UnionTag(typeof(Secret), 7)]
[UnionTag(typeof(Config), 8)]
[UnionTag(typeof(WebUiToken), 9)]
[UnionTag(typeof(EventWebhook), 10)]
[UnionTag(typeof(DeployWebhook), 11)]
[UnionTag(typeof(Volume), 12)]
[UnionTag(typeof(PlacementRecord), 13)]
[UnionTag(typeof(StandaloneContainer), 14)]
[UnionTag(typeof(UnplacedVolume), 15)]
[UnionTag(typeof(StandaloneSequence), 16)]
[UnionTag(typeof(ClusterNamespace), 17)]
[UnionTag(typeof(User), 18)]
[UnionTag(typeof(CustomRole), 19)]
[UnionTag(typeof(AccessSettings), 20)]
[UnionTag(typeof(IdentityProvider), 21)]
[UnionTag(typeof(ServiceAccount), 22)]
[UnionTag(typeof(GatewaySettings), 23)]
[UnionTag(typeof(DomainCertificate), 24)]
[UnionTag(typeof(AcmeSettings), 25)]
[UnionTag(typeof(AcmeAccount), 26)]
[UnionTag(typeof(InternalCa), 27)]
[UnionTag(typeof(ServiceNameRecord), 28)]
[UnionTag(typeof(VolumeMove), 29)]
[UnionTag(typeof(BackupPolicy), 30)]
[UnionTag(typeof(BackupRun), 31)]
[UnionTag(typeof(AutoscaleRecord), 32)]
[UnionTag(typeof(PluginRecord), 33)]
[UnionTag(typeof(StackRevision), 34)]
[UnionTag(typeof(PrunedFile), 35)]
[UnionTag(typeof(OpenProblem), 36)]
[UnionTag(typeof(StackPathTable), 37)]
[UnionTag(typeof(TransactionPart), 38)]
[UnionTag(typeof(RouteSequence), 39)]
[UnionTag(typeof(BuildRecord), 40)]
[UnionTag(typeof(KnownRepository), 41)]
[UnionTag(typeof(ReleasedRules), 42)]
public interface IStoreObject
{
    /// <summary>Unique in its table, ordinal.</summary>
    string Key { get; }

    /// <summary>Unique in its table when not null, ignoring case.</summary>
    string? UniqueName { get; }

    ObjectMeta Meta { get; }

    IStoreObject WithMeta(ObjectMeta meta);
}

/// <summary>The base of a stored record. The metadata takes key 1, so a derived record skips that key.</summary>
public abstract record StoreObject : IStoreObject
{
    [Key(1)] public ObjectMeta Meta { get; init; } = new();

    public abstract string Key { get; }

    public virtual string? UniqueName => null;

    public IStoreObject WithMeta(ObjectMeta meta) => this with { Meta = meta };
}

/// <summary>The base of a stored record whose table has at most one row. The metadata takes key 0.</summary>
public abstract record SingletonObject : IStoreObject
{
    [Key(0)] public ObjectMeta Meta { get; init; } = new();

    public abstract string Key { get; }

    public string? UniqueName => null;

    public IStoreObject WithMeta(ObjectMeta meta) => this with { Meta = meta };
}

/// <summary>The tables of the store. The numbers are consecutive and stored on disk: never reuse one.</summary>
public enum Table
{
    Clusters = 0,
    Nodes = 1,
    Services = 2,
    Revisions = 3,
    Tasks = 4,
    Networks = 5,
    Containers = 6, // containers attached to a network
    Secrets = 7,
    Configs = 8,
    PageTokens = 9, // web UI tokens
    Hooks = 10, // event webhooks
    ServiceHooks = 11, // deploy webhooks
    Volumes = 12,
    Placements = 13, // the node on which each replica last ran
    Standalones = 14, // containers of docker run
    UnplacedVolumes = 15, // volumes that wait for their first consumer
    StandaloneSequences = 16, // one row that serializes the placements of docker run
    Namespaces = 17,
    Users = 18,
    Roles = 19,
    AccessSettings = 20,
    IdentityProviders = 21,
    ServiceAccounts = 22,
    GatewaySettings = 23,
    Certificates = 24,
    AcmeSettings = 25,
    AcmeAccounts = 26,
    InternalCas = 27,
    ServiceNames = 28, // Kubernetes Services
    VolumeMoves = 29,
    BackupPolicies = 30,
    BackupRuns = 31,
    Autoscalers = 32,
    Plugins = 33,
    StackRevisions = 34,
    PrunedFiles = 35, // pruned secrets and configs, kept for rollbacks
    Problems = 36, // active alerts
    StackPathTables = 37, // the volumes and bind mounts of project paths
    TransactionParts = 38,
    RouteSequences = 39,
    Builds = 40,
    Repositories = 41, // of backups
    ReleasedRules = 42, // the access rules of services and domains that Docker's client has removed
}

[MessagePackObject]
public sealed record ObjectMeta
{
    // UTC ticks take half the space of a DateTimeOffset, whose offset is never stored.
    private readonly long _created;
    private readonly long _updated;

    /// <summary>The log index that wrote the object. Apply overwrites the proposer's value.</summary>
    [Key(0)] public ulong Version { get; init; }

    [Key(1)] public DateTimeOffset CreatedAt { get => new(_created, TimeSpan.Zero); init => _created = value.UtcTicks; }

    [Key(2)] public DateTimeOffset UpdatedAt { get => new(_updated, TimeSpan.Zero); init => _updated = value.UtcTicks; }

    public static ObjectMeta New(DateTimeOffset now) => new() { CreatedAt = now, UpdatedAt = now };

    public ObjectMeta Touched(DateTimeOffset now) => this with { UpdatedAt = now };
}

/// <summary>String maps in ordinal order, so that no decision depends on a hash seed.</summary>
public static class StringMap
{
    public static ImmutableSortedDictionary<string, string> Empty { get; } =
        ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal);
}
