using Orchestrator.Client.Commands.Nodes;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Machines;

internal static class NodeHealth
{
    /// <summary>Returns null for a node that the managers do not list.</summary>
    public static async Task<NodeDto?> FindAsync(ApiClient cluster, string id, CancellationToken ct) =>
        (await cluster.ListNodesAsync(null, ct)).FirstOrDefault(node => node.Id == id);

    /// <param name="node">the managers' view</param>
    /// <param name="local">the view of the node's daemon</param>
    /// <returns>null if the node is ready and, if it is a manager, a Raft voter</returns>
    public static string? ProblemOf(NodeDto? node, SwarmInfoDto local) => node switch
    {
        _ when local.LocalNodeState != "active" => $"the daemon's state is {local.LocalNodeState}",
        _ when local.Error.Length > 0 => local.Error,
        null => "the managers do not list the node",
        { Status.State: not "ready" } => $"the node's state is {node.Status.State}"
            + (node.Status.Message is { Length: > 0 } message ? $": {message}" : ""),
        { Spec.Role: not "manager" } => null,
        { ManagerStatus: not { Reachability: "reachable" } } =>
            node.ManagerStatus?.Problem ?? "the other managers do not reach the node",
        _ when local.Quorum is not { Learners: 0 } => "a manager is still catching up",
        _ => null,
    };
}
