using Orchestrator.NodeAgent.Networks.Linux;
using Orchestrator.NodeAgent.Networks.Routing;

namespace Orchestrator.NodeAgent.Networks;

/// <summary>Checks whether a host supports overlay networks, without changing its configuration.</summary>
internal static class NetworkSupport
{
    private const string Ipv6Test =
        "nft 'table ip6 t { chain c { dup to ::1; }; }' || { echo 'the module nft_dup_ipv6' >&2; exit 1; }";

    /// <summary>Tries every kernel feature that a router needs, in a temporary namespace.</summary>
    internal static ImmutableArray<string> FeatureTest(bool hasIpv6) =>
    [
        "unshare", "--net", "--", "sh", "-c", $$"""
            ip link add vx0 type vxlan id 1 dstport 4789 || { echo 'VXLAN (module vxlan)' >&2; exit 1; }
            nft -f - || { echo 'the nf_tables modules of Linux 5.10 or later' >&2; exit 1; }
            nft 'table ip t { chain c { dup to 127.0.0.1; }; }' || { echo 'the module nft_dup_ipv4' >&2; exit 1; }
            {{(hasIpv6 ? Ipv6Test : "")}}
            echo "$0" | tc -batch - || { echo 'the modules sch_ingress, cls_bpf and act_mirred' >&2; exit 1; }
            """,
        MacRewriter.Redirect,
    ];

    /// <returns>the problem and its remedy; empty if networks are supported</returns>
    internal static async Task<string> CheckAsync(NetworkTools tools, bool hasIpv6, CancellationToken ct)
    {
        if (CheckPrerequisites(Environment.IsPrivilegedProcess, ProgramFiles.Has) is { Length: > 0 } problem)
            return problem;
        try
        {
            await tools.RunAsync("", FeatureTest(hasIpv6), MacRewriter.Rules + RouterRules.Text(), ct);
            return "";
        }
        catch (NetworkException e)
        {
            return $"this host's kernel lacks a feature that networks require: {e.Message}";
        }
    }

    internal static string CheckPrerequisites(bool isRoot, Func<string, bool> has)
    {
        if (!isRoot)
            return "networks need root: run the daemon as root on this host";
        var missing = ProgramFiles.Missing(has);
        if (missing.IsEmpty)
            return "";
        // A node that has joined without networks starts its overlay traffic as soon as it has these programs.
        if (!has("wg"))
            missing = missing.Add(("wg", "wireguard-tools"));
        return $"networks need {string.Join(", ", missing.Select(pair => pair.Program))}: "
            + $"apt-get install {string.Join(' ', missing.Select(pair => pair.Package).Distinct())}";
    }
}
