using Orchestrator.Control.Scheduling;

namespace Orchestrator.Control.Gateway;

/// <summary>The nodes on which the gateway (the ingress proxy) serves domains, chosen by constraints. Pure.</summary>
public static class GatewayNodes
{
    public static bool Includes(this GatewayPlacement gateway, Node node) =>
        gateway.Constraints.All(text => ParsedConstraints.Parse(text)?.Matches(node) == true);

    /// <summary>Whether a task or container publishes the TCP port. The gateway does not take such a port.</summary>
    public static bool IsPublished(StateSnapshot state, Node node, uint port) =>
        !state.AllNamespaces.AllocatedOn(node.Id).IsFree(new HostPort(PortProtocol.Tcp, port));

    /// <returns>why this update must not add the node to the gateway or remove it; null if it may</returns>
    public static string? ChangeProblem(StateSnapshot state, Node node, Node next)
    {
        var gateway = GatewayPorts.PlacementOf(state);
        if (node.IsDown || gateway.Includes(node) == gateway.Includes(next) || !RouteIndex.HasRoutes(state))
            return null;
        if (gateway.Includes(next))
            return HostPortConflict(state, gateway, [next]);
        return state.Nodes.Values.Any(other => other.Id != node.Id && !other.IsDown && gateway.Includes(other))
            ? null
            : $"node {node.Description.Hostname} is the gateway's last running node, so no domain would be served: "
                + $"first make another node meet {string.Join(" and ", gateway.Constraints)}";
    }

    /// <summary>Finds a task that publishes a gateway port, and so could not restart on a gateway node.</summary>
    /// <returns>the error message; null if there is no conflict</returns>
    public static string? HostPortConflict(StateSnapshot state, GatewayPlacement gateway, IEnumerable<Node> nodes) => (
        from node in nodes
        where !gateway.Constraints.IsEmpty && !node.IsDown && gateway.Includes(node)
        from port in new[] { gateway.HttpPort, gateway.HttpsPort }
        where IsPublished(state, node, port)
        let name = node.Description.Hostname
        select $"the gateway needs port {port} of node {name}, but a task or container publishes it there: move it, "
            + $"or exclude the node with swarmnet gateway update --constraint-add 'node.hostname!={name}'")
        .FirstOrDefault();
}
