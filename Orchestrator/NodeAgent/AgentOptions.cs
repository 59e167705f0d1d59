using Orchestrator.Core.Security;

namespace Orchestrator.NodeAgent;

public sealed record AgentOptions
{
    /// <summary>In the data directory: the batches for the log archive.</summary>
    public const string SpoolFolder = "log-spool";

    /// <summary>The agent's own directory. It must exist, and be readable by its owner only.</summary>
    public required string DataDirectory { get; init; }

    /// <summary>In memory; exists while tasks have secrets or configs. Empty without a suitable file system.</summary>
    public string MemoryDirectory { get; init; } = "";

    public required string Hostname { get; init; }

    /// <inheritdoc cref="VolumeInventory.FormerNodeIds"/>
    public ImmutableArray<string> FormerNodeIds { get; init; } = [];

    public ImmutableSortedDictionary<string, string> EngineLabels { get; init; } = StringMap.Empty;

    public NodeResources Reserved { get; init; } = new();

    /// <summary>In addition to those that the runtime reports.</summary>
    public ImmutableArray<GenericResource> GenericResources { get; init; } = [];

    /// <summary>See <see cref="Core.Options.HostAccessSetting"/>.</summary>
    public AgentCapabilities AllowedHostAccess { get; init; }

    /// <summary>With less free disk space, the node takes no new tasks.</summary>
    public FreeSpaceThreshold MinFreeDisk { get; init; }

    /// <summary>With less free disk space, unneeded images are removed.</summary>
    public FreeSpaceThreshold ImageGcFreeDisk { get; init; }

    /// <summary>With less available memory, the node is under memory pressure.</summary>
    public FreeSpaceThreshold MinFreeMemory { get; init; }

    /// <summary>The directory that holds the <c>proc</c> and <c>sys</c> to sample; empty for the root.</summary>
    public string KernelRoot { get; init; } = "";

    public string DaemonVersion { get; init; } = "";

    /// <summary><c>ip:port</c> of managers to try in addition to those received in earlier sessions.</summary>
    public ImmutableArray<string> Managers { get; init; } = [];

    /// <summary><c>ip:port</c> of the manager in this process, if there is one.</summary>
    public string? LocalManager { get; init; }

    /// <summary><c>ip:port</c> of bootstrap managers, tried until a session has provided a list.</summary>
    public ImmutableArray<string> BootstrapManagers { get; init; } = [];

    /// <summary>The network helper requests addresses for standalone containers here; empty disables that.</summary>
    public string AttachSocket { get; init; } = "";

    /// <summary>The socket on which the network helper looks up the senders of DNS queries; empty for none.</summary>
    public string CheckSocket { get; init; } = "";

    /// <summary>The maximum concurrent runtime calls of one kind.</summary>
    public int Parallelism { get; init; } = 16;

    /// <summary>Concurrent streams to managers. <c>docker stats</c> needs one for each container.</summary>
    public int MaxStreams { get; init; } = 256;

    /// <summary>The interval of the full resync, which covers lost events.</summary>
    public TimeSpan ResyncInterval { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>The same while no task changes. The engine spends several milliseconds on each listed container, and
    /// drops events only in bursts.</summary>
    public TimeSpan QuietResyncInterval { get; init; } = TimeSpan.FromMinutes(2);

    public TimeSpan DescribeInterval { get; init; } = TimeSpan.FromSeconds(20);

    /// <summary>Called once when the managers report this node's removal. The agent does not reconnect.</summary>
    public Action NodeRemoved { get; init; } = static () => { };

    public DiskEncryption Encryption { get; init; } = DiskEncryption.None;

    /// <summary>Whether the node may follow a CA rotation to these roots yet. A manager waits until its snapshot has
    /// them: otherwise another manager could not verify its certificates after a restart without a quorum.</summary>
    public Func<ImmutableArray<string>, bool> MayTrust { get; init; } = static _ => true;

    /// <summary>Stores a renewed identity; called before it is used.</summary>
    public Action<NodeIdentity> SaveIdentity { get; init; } = static _ => { };

    public Action IdentityChanged { get; init; } = static () => { };
}
