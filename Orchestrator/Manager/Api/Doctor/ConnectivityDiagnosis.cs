using System.Globalization;
using Orchestrator.Manager.Problems;

namespace Orchestrator.Manager.Api.Doctor;

/// <summary>Turns a host's network checks into findings. Pure.</summary>
internal static class ConnectivityDiagnosis
{
    private const string Check = "traffic";

    /// <summary>The limit per kind of finding. Further nodes would only repeat the message.</summary>
    private const int MaxListed = 10;

    public static IEnumerable<Finding> Of(NetworkDiagnostics diagnostics)
    {
        if (diagnostics.Error.Length > 0)
            return
            [
                new Finding(Severity.Error, Check, $"networking is unavailable on this host: {diagnostics.Error}",
                    "this host gets no tasks that use a network, and its published ports reach no tasks",
                    "fix the reported problem on this host"),
            ];
        List<Finding> found = [];
        if (diagnostics.LacksRules)
            found.Add(new(Severity.Warn, Check, "rules for published ports were just removed from this host's firewall",
                "published ports are unreachable on this host until the rules are restored, within 30 seconds",
                "do not flush other programs' rules: reload only your firewall's rules instead of "
                + "'nft flush ruleset'"));
        if (diagnostics.BandwidthError.Length > 0)
            found.Add(new(Severity.Error, Check, $"bandwidth limits cannot be applied: {diagnostics.BandwidthError}",
                "running tasks on this host may exceed their limits, and new tasks with a limit do not start here",
                "fix the reported problem on this host, or remove the limits"));
        found.AddRange(diagnostics.PeerPaths.Where(path => path.MaxPacketSize == 0)
            .Take(MaxListed).Select(path => OfUnreachable(path, diagnostics.DataPort)));
        found.AddRange(diagnostics.PeerPaths
            .Where(path => path.MaxPacketSize > 0 && path.MaxPacketSize < diagnostics.TaskMtu)
            .Take(MaxListed).Select(path => OfMtu(path, diagnostics)));
        return found.Count > 0 ? found : [new Finding(Severity.Ok, Check, diagnostics.PeerPaths.Length switch
        {
            0 => "published ports are forwarded to tasks",
            1 => "the tasks of 1 other node are reachable",
            var count => $"the tasks of {count} other nodes are reachable",
        })];
    }

    private static Finding OfUnreachable(PeerPath path, int port) => path.IsReceived
        ? new Finding(Severity.Error, Check,
            $"this host's firewall drops incoming traffic on UDP {port} from the node at {path.Address}",
            "tasks on the two nodes cannot reach each other, and published ports cannot reach that node's tasks",
            $"allow it: {(path.Address.Contains(':', StringComparison.Ordinal) ? "ip6tables" : "iptables")} -I INPUT "
            + $"-p udp --dport {port} -s {path.Address} -j ACCEPT, "
            + $"or ufw allow from {path.Address} to any port {port} proto udp")
        : new Finding(Severity.Error, Check,
            $"the node at {path.Address} does not respond on UDP {port}: no packets from it reach this host",
            "tasks on the two nodes cannot reach each other, and published ports cannot reach that node's tasks",
            $"allow UDP {port} from this host on that node, and in firewalls and cloud rules between the two; swarmnet "
            + "doctor on that node shows whether its own firewall drops the traffic");

    private static Finding OfMtu(PeerPath path, NetworkDiagnostics diagnostics) => new(Severity.Error, Check,
        string.Create(CultureInfo.InvariantCulture,
            $"the path to the node at {path.Address} carries task packets of up to {path.MaxPacketSize} bytes, "
                + $"but the task MTU is {diagnostics.TaskMtu}"),
        "small responses arrive, but large ones hang",
        "set the network interface of both hosts to the path MTU: ip link set dev eth0 mtu "
        + SafeMtu(diagnostics.DeviceMtu - diagnostics.TaskMtu + path.MaxPacketSize)
            .ToString(CultureInfo.InvariantCulture));

    /// <summary>Rounds down: a bridge passes 4 bytes more than its MTU, to allow for a VLAN tag.</summary>
    private static int SafeMtu(int maxPacket) => maxPacket / 10 * 10;
}
