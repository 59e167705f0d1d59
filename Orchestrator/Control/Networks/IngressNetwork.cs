using Orchestrator.Control.Store;

namespace Orchestrator.Control.Networks;

/// <summary>The network that carries published ports, as every cluster has it from its beginning. Pure.</summary>
/// <param name="Cluster">its row, which knows of the network's number</param>
public sealed record IngressNetwork(SwarmNetwork Network, Cluster Cluster)
{
    public const string Name = "ingress";

    /// <param name="state">without the network; empty where the cluster is only being made</param>
    /// <param name="founder">the first node, which is not in the state yet</param>
    public static IngressNetwork New(
        StateSnapshot state, Cluster cluster, NetworkId id, DateTimeOffset now, Node? founder = null)
    {
        var wanted = new SwarmNetwork
        {
            Id = id, Meta = ObjectMeta.New(now), Spec = new NetworkSpec { Name = Name, Ingress = true },
        };
        IEnumerable<Node> nodes = founder is null ? state.Nodes.Values : [founder];
        var isMade = Subnets.TryAllocate(state, cluster, nodes, wanted, out var network, out var problem);
        Invariant.Require(isMade, $"validated pools have space for the first network, but {problem}");
        return new IngressNetwork(network!, cluster with { LastNetwork = network!.Number });
    }
}
