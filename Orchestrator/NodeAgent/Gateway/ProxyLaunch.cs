using System.Runtime.InteropServices;
using System.Text;
using Orchestrator.NodeAgent.Networks;
using Orchestrator.NodeAgent.Networks.HelperProcess;

namespace Orchestrator.NodeAgent.Gateway;

/// <summary>The proxy's command line. It is stored on disk, so that the network helper can restart the proxy.</summary>
/// <param name="Router">path of the node's network namespace for overlay traffic, in which the proxy runs</param>
internal sealed record ProxyLaunch(string Binary, string Router, ImmutableArray<string> Arguments)
{
    /// <summary>Debian and systemd assign this id to no user, and it is below the ranges for user namespaces.</summary>
    internal const int User = 65529;

    /// <summary>An 8 MB generation 0, no spinning of idle threads, and no thread switch after socket operations. A
    /// larger malloc thread cache serves the many small allocations of OpenSSL's handshake.</summary>
    internal static readonly (string Name, string Value)[] RuntimeSettings =
    [
        ("DOTNET_gcServer", "0"), ("DOTNET_gcConcurrent", "0"), ("DOTNET_GCgen0size", "800000"),
        ("DOTNET_GCGen0MaxBudget", "800000"), ("DOTNET_ThreadPool_UnfairSemaphoreSpinLimit", "0"),
        ("MALLOC_ARENA_MAX", "2"), ("DOTNET_SYSTEM_NET_SOCKETS_INLINE_COMPLETIONS", "1"),
        ("DOTNET_TieredPGO", "0"), ("DOTNET_EnableDiagnostics", "0"), ("DOTNET_DbgEnableMiniDump", "0"),
        ("GLIBC_TUNABLES", "glibc.malloc.tcache_count=100"),
    ];

    internal DetachedProgram Program => new(Binary, Arguments, RuntimeSettings);

    internal static ProxyLaunch Of(NodeNetworkSettings settings, string router)
    {
        List<string> arguments = ["proxy", DirectoryArgument(settings.ProxyDirectory)];
        foreach (var ip in settings.HasIpv6 ? new[] { "ip", "ip6" } : ["ip"])
            arguments.AddRange(
                $"--http={ProxyRules.Listener(ip, ProxyRules.HttpPort)}",
                $"--https={ProxyRules.Listener(ip, ProxyRules.HttpsPort)}",
                $"--mesh={ProxyRules.Listener(ip, ProxyRules.MeshPort)}");
        arguments.AddRange($"--access-log={settings.AccessLogDirectory}", "--detach");
        if (CanRunUnprivileged(settings.Binary))
            arguments.Add($"--user={User}");
        return new ProxyLaunch(settings.Binary, router, [.. arguments]);
    }

    internal static string DirectoryArgument(string directory) => $"--directory={directory}";

    /// <returns>null if no proxy is wanted</returns>
    internal static ProxyLaunch? Load(string path) =>
        File.Exists(path) && File.ReadAllText(path).Split('\0') is [var binary, var router, .. var arguments]
            ? new ProxyLaunch(binary, router, [.. arguments])
            : null;

    /// <summary>Changes with the binary, the router and the arguments. The proxy is replaced when it does.</summary>
    internal string Fingerprint() =>
        $"{StableHash.Of($"{FileStamp.Of(Binary)} {FileStamp.Of(Router)?.Inode} {Text()}"):x16}";

    internal void Save(string path)
    {
        if (Load(path)?.Text() != Text())
            DurableFile.Replace(path, Encoding.UTF8.GetBytes(Text()));
    }

    private string Text() => string.Join('\0', [Binary, Router, .. Arguments]);

    /// <summary>False only for a development build whose lazily loaded assemblies are not world-readable.</summary>
    private static bool CanRunUnprivileged(string binary) => !File.Exists($"{binary}.dll")
        || (IsWorldReadable($"{binary}.dll")
            && IsWorldReadable(Path.Combine(RuntimeEnvironment.GetRuntimeDirectory(), "System.Private.CoreLib.dll")));

    private static bool IsWorldReadable(string file)
    {
        for (var parent = Path.GetDirectoryName(file); parent is not null; parent = Path.GetDirectoryName(parent))
            if (!File.GetUnixFileMode(parent).HasFlag(UnixFileMode.OtherExecute))
                return false;
        return File.Exists(file) && File.GetUnixFileMode(file).HasFlag(UnixFileMode.OtherRead);
    }
}
