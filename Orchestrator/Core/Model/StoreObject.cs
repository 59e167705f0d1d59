namespace Orchestrator.Core.Model;

/// <summary>A row of the replicated store: immutable, versioned, found by its key.</summary>
[Union(0, typeof(Cluster))]
[Union(1, typeof(Node))]
[Union(2, typeof(Service))]
[Union(3, typeof(ServiceRevision))]
[Union(4, typeof(ServiceTask))]
[Union(5, typeof(SwarmNetwork))]
[Union(6, typeof(AttachedContainer))]
[Union(7, typeof(Secret))]
[Union(8, typeof(Config))]
[Union(9, typeof(WebUiToken))]
[Union(10, typeof(EventWebhook))]
[Union(11, typeof(DeployWebhook))]
[Union(12, typeof(Volume))]
[Union(13, typeof(PlacementRecord))]
[Union(14, typeof(StandaloneContainer))]
[Union(15, typeof(UnplacedVolume))]
[Union(16, typeof(StandaloneSequence))]
[Union(17, typeof(ClusterNamespace))]
[Union(18, typeof(User))]
[Union(19, typeof(CustomRole))]
[Union(20, typeof(AccessSettings))]
[Union(21, typeof(IdentityProvider))]
[Union(22, typeof(ServiceAccount))]
[Union(23, typeof(GatewaySettings))]
[Union(24, typeof(DomainCertificate))]
[Union(25, typeof(AcmeSettings))]
[Union(26, typeof(AcmeAccount))]
[Union(27, typeof(InternalCa))]
[Union(28, typeof(ServiceNameRecord))]
[Union(29, typeof(VolumeMove))]
[Union(30, typeof(BackupPolicy))]
[Union(31, typeof(BackupRun))]
[Union(32, typeof(AutoscaleRecord))]
[Union(33, typeof(PluginRecord))]
[Union(34, typeof(StackRevision))]
[Union(35, typeof(PrunedFile))]
[Union(36, typeof(OpenProblem))]
[Union(37, typeof(StackPathTable))]
[Union(38, typeof(TransactionPart))]
[Union(39, typeof(RouteSequence))]
[Union(40, typeof(BuildRecord))]
[Union(41, typeof(KnownRepository))]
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
