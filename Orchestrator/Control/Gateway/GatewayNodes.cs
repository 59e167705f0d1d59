using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Store;

namespace Orchestrator.Control.Gateway;

/// <summary>The nodes on which the gateway (the ingress proxy) serves domains, chosen by constraints. Pure.</summary>
public static class GatewayNodes
{
    public static bool Includes(this GatewayPlacement gateway, Node node) =>
        gateway.Constraints.All(text => ParsedConstraints.Parse(text)?.Matches(node) == true);

    /// <summary>An agent before version 0.4 would take ports 80 and 443 whatever the placement is.</summary>
    public static bool IsSupportedBy(this GatewayPlacement gateway, Node node) =>
        gateway.IsDefault || node.Description.Abilities.HasFlag(AgentAbilities.DataSafety);

    /// <summary>Whether a task or standalone container publishes the TCP port there. It keeps the port.</summary>
    public static bool IsPublished(StateSnapshot state, Node node, uint port) =>
        !state.Unscoped.UsageOf(node.Id).IsFree(new HostPort(PortProtocol.Tcp, port));

    /// <returns>why the node must not join or leave the gateway by this update; null if it may</returns>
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

    /// <summary>A task that keeps a port of the gateway could not be restarted on its node.</summary>
    /// <returns>why the gateway cannot start on the nodes that its constraints select, or null</returns>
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
