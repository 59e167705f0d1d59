namespace Orchestrator.NodeAgent.Networks.Linux;

/// <summary>The host programs that networks require.</summary>
internal static class ProgramFiles
{
    private const UnixFileMode Executable =
        UnixFileMode.UserExecute | UnixFileMode.GroupExecute | UnixFileMode.OtherExecute;

    private static readonly ImmutableArray<string> Directories =
        ["/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin", "/sbin", "/bin"];

    /// <summary>The required programs, each with its Debian package.</summary>
    private static readonly ImmutableArray<(string Program, string Package)> Needed =
        [("ip", "iproute2"), ("bridge", "iproute2"), ("tc", "iproute2"), ("nft", "nftables"),
            ("conntrack", "conntrack"), ("nsenter", "util-linux")];

    internal static bool Has(string program) => Directories
        .Select(directory => Path.Combine(directory, program))
        .Any(path => File.Exists(path) && (File.GetUnixFileMode(path) & Executable) != 0);

    /// <returns>programs that are missing, each with the package to install</returns>
    internal static ImmutableArray<(string Program, string Package)> Missing(Func<string, bool> has) =>
        [.. Needed.Where(needed => !has(needed.Program))];
}
