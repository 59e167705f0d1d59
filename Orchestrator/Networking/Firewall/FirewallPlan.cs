using System.Text.RegularExpressions;

namespace Orchestrator.Networking.Firewall;

/// <summary>
/// The <c>iptables</c> commands that add or remove swarmnet's rules, given the output of <c>iptables -S</c>. Pure.
/// </summary>
internal static partial class FirewallPlan
{
    private const string Input = "INPUT";
    private const string Forward = "FORWARD";

    /// <summary>Belongs to the host's owner. Earlier releases put their rules there.</summary>
    private const string DockerUser = "DOCKER-USER";

    private static readonly ImmutableArray<string> Accepts = ["-i sn0 -j ACCEPT", "-o sn0 -j ACCEPT"];

    /// <summary>A misplaced rule is deleted only after its replacement is in place, so no packet is lost.</summary>
    /// <param name="innerPort">UDP port that receives the tunnel's decrypted packets; 0: no tunnel</param>
    internal static IEnumerable<string> Open(string[] listing, string tunnel, int innerPort)
    {
        var forward = RulesOf(listing, Forward);
        var position = PositionIn(forward);
        if (Filters(listing, Forward))
            foreach (var accept in Accepts.Except(forward.Skip(position)))
                yield return $"-I {Forward} {position + 1} {accept}";

        // -D deletes the first match, which is the misplaced one.
        foreach (var accept in forward.Take(position).Where(Accepts.Contains))
            yield return $"-D {Forward} {accept}";
        foreach (var accept in RulesOf(listing, DockerUser).Where(Accepts.Contains))
            yield return $"-D {DockerUser} {accept}";

        var fromTunnel = $"{FromTunnel(tunnel)}{innerPort} -j ACCEPT";
        if (innerPort > 0 && Filters(listing, Input) && !RulesOf(listing, Input).Contains(fromTunnel))
            yield return $"-I {Input} {fromTunnel}";
    }

    internal static IEnumerable<string> Close(string[] listing, string tunnel) =>
        from chain in new[] { Input, Forward, DockerUser }
        from rule in RulesOf(listing, chain)
        where chain == Input ? rule.StartsWith(FromTunnel(tunnel), StringComparison.Ordinal) : Accepts.Contains(rule)
        select $"-D {chain} {rule}";

    /// <summary>
    /// The number of rules that must precede ours. With Docker these end with its jumps, so a service is restricted as
    /// a container is. Without Docker they are all rules before the default verdict.
    /// </summary>
    private static int PositionIn(string[] forward) => 1 + (forward.Contains($"-j {DockerUser}")
        ? Array.FindLastIndex(forward, rule => rule.StartsWith("-j DOCKER-", StringComparison.Ordinal))
        : forward.TakeWhile(rule => !DefaultVerdict().IsMatch(rule)).ToList()
            .FindLastIndex(rule => !Accepts.Contains(rule)));

    private static string FromTunnel(string tunnel) => $"-i {tunnel} -p udp -m udp --dport ";

    private static bool Filters(string[] listing, string chain) =>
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

    /// <summary>A rule without conditions that acts as the chain's policy, or the start of ufw's.</summary>
    [GeneratedRegex("""^(-m comment --comment ("[^"]*"|\S+) )?-[jg] (\S*(DROP|REJECT)|ufw6?-after-)""",
        RegexOptions.IgnoreCase)]
    private static partial Regex DefaultVerdict();
}
