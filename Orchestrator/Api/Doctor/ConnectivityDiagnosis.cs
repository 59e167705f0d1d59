using System.Globalization;
using Orchestrator.Model;

namespace Orchestrator.Api.Doctor;

/// <summary>What a host's own part in the networks means. Pure.</summary>
internal static class ConnectivityDiagnosis
{
    private const string Check = "traffic";

    /// <summary>Others are as many more lines of the same.</summary>
    private const int MostNamed = 10;

    public static IEnumerable<Finding> Of(NetworkFacts facts)
    {
        if (facts.Error.Length > 0)
            return
            [
                new Finding(Severity.Error, Check, $"this host can carry no networks: {facts.Error}",
                    "it gets no tasks that are on one, and its published ports lead nowhere", "see to that here"),
            ];
        Finding[] found =
        [
            .. facts.LacksRules ? [OfRules()] : (Finding[])[],
            .. Some(facts.Ways.Where(way => way.Longest == 0), way => OfSilence(way, facts.DataPort)),
            .. Some(
                facts.Ways.Where(way => way.Longest > 0 && way.Longest < facts.TaskMtu), way => OfLength(way, facts)),
        ];
        return found.Length > 0 ? found : [new Finding(Severity.Ok, Check, facts.Ways.Length switch
        {
            0 => "published ports lead to tasks",
            1 => "the tasks of 1 other node are reached",
            var count => $"the tasks of {count} other nodes are reached",
        })];
    }

    private static Finding OfRules() => new(Severity.Warn, Check,
        "somebody has just removed rules for published ports from this host's firewall",
        "until they are back, at most 30 seconds, these ports do not answer here",
        "do not flush what others made: reload one firewall's own rules instead of 'nft flush ruleset'");

    private static Finding OfSilence(WayFacts way, int port) => way.IsHeard
        ? new Finding(Severity.Error, Check,
            $"what the node at {way.Address} sends over UDP {port} arrives here, and this host's firewall drops it",
            "tasks here and there do not reach each other, nor do published ports that lead there",
            $"let it in: {(way.Address.Contains(':', StringComparison.Ordinal) ? "ip6tables" : "iptables")} -I INPUT "
            + $"-p udp --dport {port} -s {way.Address} -j ACCEPT, "
            + $"or ufw allow from {way.Address} to any port {port} proto udp")
        : new Finding(Severity.Error, Check,
            $"the node at {way.Address} does not answer over UDP {port}: nothing of it arrives here",
            "tasks here and there do not reach each other, nor do published ports that lead there",
            $"let UDP {port} from this host in there, and through firewalls and cloud rules between the two; "
            + "swarmnet doctor on that node tells whether its own firewall drops it");

    private static Finding OfLength(WayFacts way, NetworkFacts facts) => new(Severity.Error, Check,
        string.Create(CultureInfo.InvariantCulture,
            $"packets of tasks get to the node at {way.Address} up to {way.Longest} bytes, "
                + $"and may have {facts.TaskMtu}"),
        "short answers come and long ones hang",
        "give the network device of both hosts the MTU that the way between them has: ip link set dev eth0 mtu "
        + Fitting(facts.DeviceMtu - facts.TaskMtu + way.Longest).ToString(CultureInfo.InvariantCulture));

    /// <summary>Bridges let 4 bytes more through than they carry for sure, for the tag of a VLAN.</summary>
    private static int Fitting(int longest) => longest / 10 * 10;

    private static IEnumerable<Finding> Some(IEnumerable<WayFacts> ways, Func<WayFacts, Finding> finding) =>
        ways.Take(MostNamed).Select(finding);
}
