namespace Orchestrator.Control.Networks;

/// <summary>The network for published ports, created with every cluster. Pure.</summary>
/// <param name="Cluster">the cluster row, updated with the network's number</param>
public sealed record IngressNetwork(SwarmNetwork Network, Cluster Cluster)
{
    public const string Name = "ingress";

    /// <param name="state">the state without the network; empty during cluster creation</param>
    /// <param name="firstNode">the first node, which is not in the state yet</param>
    public static IngressNetwork New(
        StateSnapshot state, Cluster cluster, NetworkId id, DateTimeOffset now, Node? firstNode = null)
    {
        var requested = new SwarmNetwork
        {
            Id = id, Meta = ObjectMeta.New(now), Spec = new NetworkSpec { Name = Name, Ingress = true },
        };
        IEnumerable<Node> nodes = firstNode is null ? state.Nodes.Values : [firstNode];
        var isAllocated = Subnets.TryAllocate(state, cluster, nodes, requested, out var network, out var problem);
        Invariant.Require(isAllocated, $"validated pools have space for the first network, but {problem}");
        return new IngressNetwork(network!, cluster with { LastNetwork = network!.Number });
    }
}
