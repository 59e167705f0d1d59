using System.Net;
using Orchestrator.Control.Upgrades;

namespace Orchestrator.Control.Networks;

/// <summary>Decides about unencrypted overlay traffic. Two nodes encrypt only if both have WireGuard, so one node
/// without it needs plain traffic with all others. Two nodes have that traffic only if both allow it. Pure.</summary>
public static class PlainOverlay
{
    private const int MaxNamed = 5;

    /// <returns>null if the host may become a new node</returns>
    public static string? RefusalOf(StateSnapshot state, JoinRequest request)
    {
        // A daemon that reports nothing is assumed to encrypt. Otherwise it could join no cluster that encrypts.
        var host = request.Network ?? new JoiningNetwork { HasNetworks = true, HasWireGuard = true };
        if (!host.HasNetworks || HasUnapprovedTraffic(state, request.Hostname))
            return null;
        Node[] peers = [.. Members(state).Where(node => !host.HasWireGuard || !HasWireGuard(node))];
        string[] self = ["the joining host"];
        string[] objectors =
        [
            .. request.Network is { AllowsPlainOverlay: false } ? self : [],
            .. peers.Where(Objects).Select(NameOf),
        ];
        if (peers.Length == 0 || objectors.Length == 0)
            return null;
        string[] lacking =
            [.. host.HasWireGuard ? [] : self, .. peers.Where(node => !HasWireGuard(node)).Select(NameOf)];
        string[] down = [.. peers.Where(node => node.IsDown && Objects(node)).Select(NameOf)];
        var removal = down.Length == 0 ? "" : $". If {List(down)} will not return, use swarmnet node rm";
        return $"overlay traffic between nodes would not be encrypted, because WireGuard is missing on {List(lacking)}"
            + $": {RemedyFor(objectors)}{removal}";
    }

    /// <summary>A node that has not connected yet, and may turn out to be the joining host's only peer.</summary>
    public static Node? AwaitedNodeOf(StateSnapshot state, JoinRequest request) =>
        request.Network is { HasNetworks: true, AllowsPlainOverlay: false } && !state.Nodes.Values.Any(HasNetworks)
            ? state.Nodes.Values.FirstOrDefault(node => node is { IsDown: false, Description.Networking: null })
            : null;

    /// <summary>The cluster was plain when it was upgraded or restored, or its upgrade has not decided that yet. Its
    /// nodes need no setting.</summary>
    public static bool IsExempt(StateSnapshot state) =>
        !state.HasRecordedPlainOverlay() || state.Cluster is { HadPlainOverlay: true };

    /// <inheritdoc cref="RoutedNode.AllowsPlainOverlay"/>
    public static bool? SettingOf(StateSnapshot state, Node node) =>
        IsExempt(state) || IsLoopback(node) ? null : Allows(node);

    /// <summary>The nodes with WireGuard all reach each other, and so do those with the setting. Tasks belong in the
    /// larger of these two groups.</summary>
    /// <returns>the nodes outside that group, except those that are down</returns>
    public static ImmutableArray<Node> CutOffNodes(StateSnapshot state)
    {
        if (IsExempt(state) || !state.Nodes.Values.Any(node => HasNetworks(node) && !HasWireGuard(node)))
            return [];
        Node[] nodes = [.. LiveMembers(state)];
        if (!HasTraffic(nodes))
            return [];
        ImmutableArray<Node> lacking = [.. nodes.Where(node => !HasWireGuard(node))];
        ImmutableArray<Node> objectors = [.. nodes.Where(Objects)];
        var outside = objectors.Length < lacking.Length ? objectors : lacking;
        return outside.Length == nodes.Length ? outside[1..] : outside; // tasks on one node still reach each other
    }

    /// <summary>Describes plain traffic that some node has not allowed. Unless the cluster <see cref="IsExempt"/>, that
    /// traffic is stopped.</summary>
    /// <returns>null if there is none</returns>
    public static (string Cause, string Remedy)? ProblemOf(StateSnapshot state)
    {
        Node[] nodes = [.. IsExempt(state) ? Members(state) : LiveMembers(state)];
        if (!HasTraffic(nodes) || !nodes.Any(Objects))
            return null;
        return (
            $"WireGuard is missing on {List(nodes.Where(node => !HasWireGuard(node)).Select(NameOf))}",
            RemedyFor(nodes.Where(Objects).Select(NameOf)));
    }

    /// <summary>Decides <see cref="Cluster.HadPlainOverlay"/>. Includes hosts that have left and may return.</summary>
    public static bool IsInUse(StateSnapshot state) =>
        HasTraffic([.. state.Nodes.Values.Where(IsOnNetwork)]) && (IsExempt(state) || !Members(state).Any(Objects));

    /// <summary>Ends the exemption once no node can need it. A node that has left or has not connected yet may need it
    /// again. A host without networks must not prolong it for the traffic between other nodes, unless its tasks show
    /// that it had networks.</summary>
    /// <returns>null if nothing changes</returns>
    public static Change? EndExemption(StateSnapshot state)
    {
        if (state.Cluster is not { HadPlainOverlay: true } cluster)
            return null;
        var hasTraffic = Members(state).Skip(1).Any();
        Node[] nodes = [.. state.Nodes.Values.Where(node => !hasTraffic || MayUseNetworks(node))];
        return nodes.All(HasWireGuard) || nodes.All(node => Allows(node) == true)
            ? Change.Update(cluster with { HadPlainOverlay = false })
            : null;

        bool MayUseNetworks(Node node) => node.Description.Networking is null || HasNetworks(node)
            || state.TasksOn(node.Id).Values.Any(task => !task.Addresses.IsEmpty && !task.Status.State.IsTerminal());
    }

    /// <summary>The cluster has brought plain traffic through an upgrade or a restore, and still has it. It must
    /// be able to gain and replace hosts. A host that has left and returns counts with its former node.</summary>
    private static bool HasUnapprovedTraffic(StateSnapshot state, string joiningHostname)
    {
        if (state.Cluster is not { HadPlainOverlay: true })
            return false;
        Node[] nodes =
        [
            .. state.Nodes.Values.Where(node =>
                IsOnNetwork(node) && (!node.Status.HasLeft || node.Description.Hostname == joiningHostname)),
        ];
        return HasTraffic(nodes) && nodes.Any(node => Allows(node) != true);
    }

    private static bool HasTraffic(Node[] nodes) => nodes.Length > 1 && !nodes.All(HasWireGuard);

    /// <summary>Includes nodes that are down, because they may return.</summary>
    private static IEnumerable<Node> Members(StateSnapshot state) => state.Nodes.Values
        .Where(node => IsOnNetwork(node) && !node.Status.HasLeft).OrderBy(NameOf, StringComparer.Ordinal);

    private static IEnumerable<Node> LiveMembers(StateSnapshot state) => Members(state).Where(node => !node.IsDown);

    private static bool IsOnNetwork(Node node) => HasNetworks(node) && !IsLoopback(node);

    /// <summary>Traffic to or from a loopback address cannot leave its machine.</summary>
    private static bool IsLoopback(Node node)
    {
        var text = node.Description.Networking is { DataAddress: [_, ..] stated } ? stated : node.Status.Address;
        return IPAddress.TryParse(text, out var address) && IPAddress.IsLoopback(address);
    }

    /// <summary>Only a host that supports networks gets a key, so the error of such a node is temporary.</summary>
    private static bool HasNetworks(Node node) => node.Description.Networking is { Error: "" } || HasWireGuard(node);

    private static bool HasWireGuard(Node node) => node.Description.Networking is { PublicKey.Length: > 0 };

    private static bool? Allows(Node node) => node.Description.Networking?.AllowsPlainOverlay;

    private static bool Objects(Node node) => Allows(node) == false;

    private static string NameOf(Node node) => node.Description.Hostname;

    private static string List(IEnumerable<string> names) => ShortList.Of([.. names], MaxNamed);

    private static string RemedyFor(IEnumerable<string> objectors) =>
        "install the package wireguard-tools there, load the kernel module (modprobe wireguard) and restart swarmnet. "
        + "If you trust the network between the hosts, you can instead add \"allow-plain-overlay\": true to "
        + $"/etc/swarmnet/swarmnet.json and restart swarmnet on {List(objectors)}";
}
