using Orchestrator.NodeAgent.Networks.Dns;

namespace Orchestrator.NodeAgent.Networks;

/// <param name="DataDirectory">the daemon's data directory, as an absolute path</param>
/// <param name="DataAddress">IP address for traffic between nodes; if empty, the one that the managers see</param>
public sealed record NodeNetworkSettings(string DataDirectory, string Binary, string DataAddress)
{
    /// <summary>Reads a file with keys, which autolock encrypts.</summary>
    public Func<string, byte[]> ReadSecret { get; init; } = File.ReadAllBytes;

    public Action<string, byte[]> WriteSecret { get; init; } =
        static (path, content) => DurableFile.Replace(path, content);

    /// <summary>The socket of the engine's <c>swarmnet</c> network driver; empty if there is no engine.</summary>
    public string Plugin { get; init; } = "/run/docker/plugins/swarmnet.sock";

    /// <summary>Lists the host's name servers, which resolve external names for tasks.</summary>
    public string Resolvers { get; init; } = "/etc/resolv.conf";

    /// <summary>In memory, so that DNS changes never wait for the disk. Empty after a reboot.</summary>
    public string MemoryDirectory { get; init; } = "/run/swarmnet";

    /// <summary>The path of the host's network namespace; empty for the daemon's own.</summary>
    public string HostNetns { get; init; } = "";

    /// <summary>Path of a userspace WireGuard such as <c>wireguard-go</c>; empty to use the kernel's.</summary>
    public string WireGuardProgram { get; init; } = Environment.GetEnvironmentVariable("SWARMNET_WIREGUARD") ?? "";

    /// <summary>The daemon's setting <c>allow-plain-overlay</c>, which the managers send to all nodes.</summary>
    public bool AllowsPlainOverlay { get; init; }

    public string TunnelDevice { get; init; } = "sn1";

    /// <summary>Some kernels are booted without IPv6; tasks then have only IPv4 addresses.</summary>
    public bool HasIpv6 { get; init; } = System.IO.Directory.Exists("/proc/sys/net/ipv6");

    /// <summary>How long after the host's boot its engine may still be starting; zero without an engine.</summary>
    public TimeSpan EngineBootTime { get; init; }

    public TimeSpan CheckInterval { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>How long a task must be absent from the routes before its idle clients are reset.</summary>
    public TimeSpan ResetDelay { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>A <see cref="DnsTable"/>. The hash separates several daemons on one machine.</summary>
    internal string DnsTableFile => Path.Combine(MemoryDirectory, $"names-{StableHash.Of(DataDirectory):x16}");

    internal string ProxyDirectory => Path.Combine(MemoryDirectory, $"proxy-{StableHash.Of(DataDirectory):x16}");

    internal string AccessLogDirectory => Path.Combine(Directory, "access");

    internal string Directory => Path.Combine(DataDirectory, "network");
}
