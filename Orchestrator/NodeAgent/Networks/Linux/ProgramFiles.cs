using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.NodeAgent.Networks.Linux;

/// <summary>The host programs that networks require.</summary>
internal static class ProgramFiles
{
    private static readonly ImmutableArray<(string Program, string Package)> RequiredWithDebianPackage =
        [("ip", "iproute2"), ("bridge", "iproute2"), ("tc", "iproute2"), ("nft", "nftables"),
            ("conntrack", "conntrack"), ("nsenter", "util-linux")];

    internal static bool Has(string program) => ProgramPath.Find(program) is not null;

    internal static ImmutableArray<(string Program, string Package)> Missing(Func<string, bool> has) =>
        [.. RequiredWithDebianPackage.Where(needed => !has(needed.Program))];
}
