using System.Text.RegularExpressions;

namespace Orchestrator.NodeAgent.Networks.Firewall;

/// <summary>The commands that add or remove swarmnet's rules, given the output of <c>iptables -S</c>. Pure.</summary>
/// <remarks>Interface <c>sn0</c> leads from the host to the overlay networks. The tunnel is WireGuard's.</remarks>
internal static partial class FirewallPlan
{
    private const string Input = "INPUT";
    private const string Output = "OUTPUT";
    private const string Forward = "FORWARD";

    /// <summary>This chain belongs to the host's administrator. swarmnet only deletes its leftover rules.</summary>
    private const string DockerUser = "DOCKER-USER";

    private const string AcceptOutbound = "-i sn0 -j ACCEPT";
    private const string AcceptInbound = "-o sn0 -j ACCEPT";

    // Only deleted: earlier releases closed IPv6 ports with these.
    private const string AcceptReplies = "-o sn0 -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT";
    private const string DropInbound = "! -i sn0 -o sn0 -m conntrack --ctstate NEW -j DROP";

    /// <summary>Written exactly as iptables lists them. Rules that are installed together work in any order.</summary>
    private static readonly ImmutableArray<string> OwnRules =
        [AcceptOutbound, AcceptInbound, AcceptReplies, DropInbound];

    private static readonly ImmutableArray<string> AcceptRules = [AcceptOutbound, AcceptInbound];

    /// <summary>Inserts missing rules before it deletes misplaced ones, so that no packet is lost.</summary>
    /// <param name="innerPort">UDP port that receives the tunnel's decrypted packets; 0: no tunnel</param>
    internal static IEnumerable<string> InstallCommands(string[] listing, string tunnel, int innerPort)
    {
        var forward = RulesOf(listing, Forward);
        var position = InsertPosition(forward);
        var desired = MayDrop(listing, Forward) ? AcceptRules : [];
        foreach (var rule in desired.Except(forward.Skip(position)))
            yield return $"-I {Forward} {position + 1} {rule}";

        // -D deletes the first match, which is the misplaced one.
        foreach (var (index, rule) in forward.Index())
            if (OwnRules.Contains(rule) && (index < position || !desired.Contains(rule)))
                yield return $"-D {Forward} {rule}";
        foreach (var accept in RulesOf(listing, DockerUser).Where(AcceptRules.Contains))
            yield return $"-D {DockerUser} {accept}";

        foreach (var chain in new[] { Input, Output })
        {
            var accept = $"{TunnelMatch(chain, tunnel)}{innerPort} -j ACCEPT";
            if (innerPort > 0 && MayDrop(listing, chain) && !RulesOf(listing, chain).Contains(accept))
                yield return $"-I {chain} {accept}";
        }
    }

    internal static IEnumerable<string> RemoveCommands(string[] listing, string tunnel) =>
        from chain in new[] { Input, Output, Forward, DockerUser }
        from rule in RulesOf(listing, chain)
        where IsManaged(chain, rule, tunnel)
        select $"-D {chain} {rule}";

    /// <summary>If Docker does not manage ip6tables, its userland proxy serves its IPv6 ports, so an <c>INPUT</c> chain
    /// that denies by default closes them. On such a host, swarmnet's ports have never bypassed that chain over IPv6.
    /// </summary>
    /// <param name="listing">of ip6tables</param>
    internal static bool ClosesIpv6(string[] listing) =>
        !RulesOf(listing, Forward).Contains($"-j {DockerUser}") && DeniesByDefault(listing, Input);

    private static bool IsManaged(string chain, string rule, string tunnel) => chain switch
    {
        Input or Output => rule.StartsWith(TunnelMatch(chain, tunnel), StringComparison.Ordinal),
        Forward => OwnRules.Contains(rule),
        _ => AcceptRules.Contains(rule),
    };

    /// <summary>ufw's chains exist even if it allows everything, so only the policy or a catch-all counts.</summary>
    private static bool DeniesByDefault(string[] listing, string chain) =>
        listing.Contains($"-P {chain} DROP")
        || RulesOf(listing, chain).Any(rule => CatchAllRule().Match(rule).Groups["deny"].Success);

    /// <summary>The number of rules that precede swarmnet's. Docker's chains come first, so that their restrictions
    /// apply to services as they do to containers. Without Docker, so do others' rules up to a catch-all.</summary>
    private static int InsertPosition(string[] forward)
    {
        if (forward.Contains($"-j {DockerUser}"))
            return 1 + Array.FindLastIndex(forward, rule => rule.StartsWith("-j DOCKER-", StringComparison.Ordinal));
        var beforeCatchAll = forward.TakeWhile(rule => !CatchAllRule().IsMatch(rule)).ToList();
        return 1 + beforeCatchAll.FindLastIndex(rule => !OwnRules.Contains(rule));
    }

    private static string TunnelMatch(string chain, string tunnel) =>
        $"{(chain == Input ? "-i" : "-o")} {tunnel} -p udp -m udp --dport ";

    private static bool MayDrop(string[] listing, string chain) =>
        listing.Contains($"-P {chain} DROP") || RulesOf(listing, chain).Length > 0;

    private static string[] RulesOf(string[] listing, string chain)
    {
        var prefix = $"-A {chain} ";
        return
        [
            .. listing.Where(line => line.StartsWith(prefix, StringComparison.Ordinal))
                .Select(line => line[prefix.Length..]),
        ];
    }

    /// <summary>A catch-all rule: an unconditional DROP or REJECT, or the jump to ufw's "after" chains.</summary>
    [GeneratedRegex("""^(-m comment --comment ("[^"]*"|\S+) )?-[jg] (\S*(?<deny>DROP|REJECT)|ufw6?-after-)""",
        RegexOptions.IgnoreCase)]
    private static partial Regex CatchAllRule();
}
