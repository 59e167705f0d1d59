using Orchestrator.NodeAgent;
using Orchestrator.Tests.Unit.Simulation.Cluster.Data;

namespace Orchestrator.Tests.Unit.Simulation.Cluster;

/// <summary>A simulated host: its containers, its agent's saved state, and the current agent process.</summary>
internal sealed class Host
{
    public static readonly AgentCapabilities AllCapabilities =
        Enum.GetValues<AgentCapabilities>().Aggregate((all, capability) => all | capability);

    private static readonly ImmutableSortedDictionary<string, string> PushSupport =
        StringMap.Empty.Add(PushedImage.SupportLabel, "true");

    private readonly SimulatedCluster _cluster;

    public Host(SimulatedCluster cluster, int number)
    {
        _cluster = cluster;
        Id = new NodeId($"host-{number:00}");
        Clock = new HostClock(cluster.Time);
        Runtime = new SimulatedRuntime(cluster, this);
    }

    public NodeId Id { get; }

    public HostClock Clock { get; }

    public SimulatedRuntime Runtime { get; }

    /// <summary>The agent state as last saved.</summary>
    public AgentState Disk { get; set; } = new();

    /// <summary>Null while the agent is not running.</summary>
    public AgentProcess? Agent { get; private set; }

    /// <summary>Null unless the scenario models volumes and images.</summary>
    public HostStorage? Storage { get; set; }

    public NodeDescription Description => Storage?.AddTo(BasicDescription) ?? (_cluster.HasGateway
        ? BasicDescription with { Runtime = "docker", Capabilities = AllCapabilities, EngineLabels = PushSupport }
        : BasicDescription);

    private NodeDescription BasicDescription => new()
    {
        Hostname = Id.Value,
        Platform = new Platform { Os = "linux", Architecture = "x86_64" },
        Resources = new NodeResources { NanoCpus = 8_000_000_000, MemoryBytes = Memory },
        Capabilities = AllCapabilities & ~AgentCapabilities.Volumes,
        Networking = new(),
    };

    /// <summary>Bytes.</summary>
    public static long Memory => 4L << 30;

    public void Start()
    {
        if (Agent is not null || _cluster.RetiredHosts.Contains(this))
            return;
        _cluster.Trace(() => $"{Id}: the agent starts");
        Agent = new AgentProcess(_cluster, this);
    }

    /// <summary>Kills the agent, like SIGKILL. Its tasks keep running.</summary>
    public void Kill()
    {
        if (Agent is not { } agent)
            return;
        _cluster.Trace(() => $"{Id}: the agent is killed");
        Agent = null;
        agent.Die();
    }
}
