using Orchestrator.Control.Store;
using Orchestrator.Core.Security;
using Orchestrator.Core.Transport;
using Orchestrator.Tests.Benchmarks.Raft;

namespace Orchestrator.Tests.Benchmarks.Sessions;

/// <summary>Simulated nodes, each with a certificate and a session with the leader.</summary>
internal sealed class SimulatedNodes : IAsyncDisposable
{
    public const int RowsAtOnce = 500;

    private const int AtOnce = 16;

    private readonly List<SimulatedAgent> _agents = [];

    /// <summary>Completes when the first session has ended.</summary>
    public Task Ended { get; private set; } = Task.CompletedTask;

    public IReadOnlyList<SimulatedAgent> Agents => _agents;

    /// <summary>Statuses of tasks that the managers have on disk.</summary>
    public long Confirmed => _agents.Sum(agent => agent.Confirmed);

    /// <summary>Connects the nodes to the in-process leader. Completes when all are ready.</summary>
    /// <param name="told">receives each node's network sets; null for nodes without networking</param>
    public static async Task<SimulatedNodes> StartAsync(
        RaftGroupHost group, int count, CancellationToken ct, Action<NetworkUpdate>? told = null) =>
        await ConnectAsync(await JoinAsync(group, count, told is not null), group.Address, ct, told);

    /// <summary>Creates each node's record and certificate. A node is down until it has a session.</summary>
    public static async Task<ImmutableArray<SimulatedNode>> JoinAsync(RaftGroupHost group, int count, bool knowsNetworks)
    {
        var joined = Rows(count, knowsNetworks);
        foreach (var part in joined.Chunk(RowsAtOnce))
            await group.ProposeAsync([.. part.Select(Change.Create)]);
        return [.. joined.Select(node => new SimulatedNode(node.Description, group.Issue(node.Id, NodeRole.Worker)))];
    }

    public static Node[] Rows(int count, bool knowsNetworks)
    {
        var now = TimeProvider.System.GetUtcNow();
        return Enumerable.Range(0, count).Select(number => new Node
        {
            Id = new NodeId(IdSource.Secure.Next()),
            Meta = ObjectMeta.New(now),
            Description = Describe(number, knowsNetworks),
            Status = new NodeStatus { State = NodeState.Down, Since = now },
        }).ToArray();
    }

    /// <summary>Completes when all are ready.</summary>
    /// <param name="address">the leader's <c>ip:port</c></param>
    /// <param name="told">receives each node's network sets; null for nodes without networking</param>
    public static async Task<SimulatedNodes> ConnectAsync(
        ImmutableArray<SimulatedNode> joined, string address, CancellationToken ct, Action<NetworkUpdate>? told = null)
    {
        var nodes = new SimulatedNodes();
        try
        {
            // The ping interval of an agent that has already received the cluster's settings.
            var ping = HeartbeatTimeouts.HeartbeatOf(Defaults.NewHeartbeatPeriod, joined.Length) / 2;
            await Parallel.ForEachAsync(joined, new ParallelOptions { MaxDegreeOfParallelism = AtOnce }, async (node, _) =>
            {
                var agent = await ConnectAsync(node, address, ping, told, ct);
                lock (nodes._agents)
                    nodes._agents.Add(agent);
            });
            nodes.Ended = Task.WhenAny(nodes._agents.Select(agent => agent.Ended));
            return nodes;
        }
        catch
        {
            await nodes.DisposeAsync();
            throw;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_agents.Select(agent => agent.DisposeAsync().AsTask()));
    }

    private static NodeDescription Describe(int number, bool knowsNetworks) => new()
    {
        Hostname = $"simulated{number}", Runtime = "docker", EngineVersion = "20.10.24",
        Platform = new Platform { Os = "linux", Architecture = "x86_64" },
        Resources = new NodeResources { NanoCpus = 64_000_000_000, MemoryBytes = 256L << 30 },
        Networking = knowsNetworks ? new NodeNetworking() : null,
    };

    private static async Task<SimulatedAgent> ConnectAsync(
        SimulatedNode node, string address, TimeSpan ping, Action<NetworkUpdate>? told, CancellationToken ct)
    {
        var connector = ClusterConnector.ForNode(new LiveIdentity(node.Identity), TimeProvider.System);
        var client = connector.CreateStreamingClient(address, ping);
        client.DefaultRequestVersion = new Version(2, 0);
        client.DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact;
        return await SimulatedAgent.ConnectAsync(client, node.Description, told, ct);
    }
}

/// <summary>A joined node that can open sessions.</summary>
internal sealed record SimulatedNode(NodeDescription Description, NodeIdentity Identity);
