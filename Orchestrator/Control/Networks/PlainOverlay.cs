using System.Net;

namespace Orchestrator.Control.Networks;

/// <summary>Decides about unencrypted overlay traffic. Two nodes encrypt only if both have WireGuard, so one node
/// without it exchanges plain traffic with all others, and each of them has to allow that. Pure.</summary>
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
            .. peers.Where(node => Allows(node) == false).Select(NameOf),
        ];
        if (peers.Length == 0 || objectors.Length == 0)
            return null;
        string[] lacking =
            [.. host.HasWireGuard ? [] : self, .. peers.Where(node => !HasWireGuard(node)).Select(NameOf)];
        string[] down = [.. peers.Where(node => node.IsDown && Allows(node) == false).Select(NameOf)];
        var removal = down.Length == 0 ? "" : $". If {List(down)} will not return, use swarmnet node rm";
        return $"overlay traffic between nodes would not be encrypted, because WireGuard is missing on {List(lacking)}"
            + $": {RemedyFor(objectors)}{removal}";
    }

    /// <summary>A node that has not connected yet, and may turn out to be the joining host's only peer.</summary>
    public static Node? AwaitedNodeOf(StateSnapshot state, JoinRequest request) =>
        request.Network is { HasNetworks: true, AllowsPlainOverlay: false } && !state.Nodes.Values.Any(HasNetworks)
            ? state.Nodes.Values.FirstOrDefault(node => node is { IsDown: false, Description.Networking: null })
            : null;

    /// <summary>Describes plain traffic that some node has not allowed.</summary>
    /// <returns>null if there is none</returns>
    public static (string Cause, string Remedy)? ProblemOf(StateSnapshot state)
    {
        Node[] nodes = [.. Members(state)];
        if (!HasTraffic(nodes) || nodes.All(node => Allows(node) != false))
            return null;
        return (
            $"WireGuard is missing on {List(nodes.Where(node => !HasWireGuard(node)).Select(NameOf))}",
            RemedyFor(nodes.Where(node => Allows(node) == false).Select(NameOf)));
    }

    /// <summary>Decides <see cref="Cluster.HadPlainOverlay"/>. Includes hosts that have left and may return.</summary>
    public static bool IsInUse(StateSnapshot state) => HasTraffic([.. state.Nodes.Values.Where(IsOnNetwork)]);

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

    /// <summary>Traffic to or from a loopback address cannot leave its machine.</summary>
    private static bool IsOnNetwork(Node node)
    {
        var text = node.Description.Networking is { DataAddress: [_, ..] stated } ? stated : node.Status.Address;
        return HasNetworks(node) && !(IPAddress.TryParse(text, out var address) && IPAddress.IsLoopback(address));
    }

    /// <summary>Only a host that supports networks gets a key, so the error of such a node is temporary.</summary>
    private static bool HasNetworks(Node node) => node.Description.Networking is { Error: "" } || HasWireGuard(node);

    private static bool HasWireGuard(Node node) => node.Description.Networking is { PublicKey.Length: > 0 };

    private static bool? Allows(Node node) => node.Description.Networking!.AllowsPlainOverlay;

    private static string NameOf(Node node) => node.Description.Hostname;

    private static string List(IEnumerable<string> names) => ShortList.Of([.. names], MaxNamed);

    private static string RemedyFor(IEnumerable<string> objectors) =>
        "install the package wireguard-tools there, load the kernel module (modprobe wireguard) and restart swarmnet. "
        + "If you trust the network between the hosts, you can instead add \"allow-plain-overlay\": true to "
        + $"/etc/swarmnet/swarmnet.json and restart swarmnet on {List(objectors)}";
}
