using Orchestrator.NodeAgent.Networks.Dns;

namespace Orchestrator.NodeAgent.Networks;

/// <summary>What the daemon tells its <see cref="NodeNetwork"/> of the host.</summary>
/// <param name="DataDirectory">of the daemon; absolute</param>
/// <param name="Binary">path of this program</param>
/// <param name="DataAddress">IP address for the traffic between nodes; empty: the one that the managers see</param>
public sealed record NodeNetworkSettings(string DataDirectory, string Binary, string DataAddress)
{
    /// <summary>Reads a file with keys, which autolock encrypts.</summary>
    public Func<string, byte[]> ReadSecret { get; init; } = File.ReadAllBytes;

    public Action<string, byte[]> WriteSecret { get; init; } =
        static (path, content) => DurableFile.Replace(path, content);

    /// <summary>The engine finds the driver <c>swarmnet</c> there; empty where no engine is.</summary>
    public string Plugin { get; init; } = "/run/docker/plugins/swarmnet.sock";

    /// <summary>Names the host's own name servers, which tasks are answered by for names outside.</summary>
    public string Resolvers { get; init; } = "/etc/resolv.conf";

    /// <summary>In memory, so that changes of names wait for no disk. A host that starts has none of it.</summary>
    public string MemoryDirectory { get; init; } = "/run/swarmnet";

    /// <summary>Path of the network namespace that is the host's; empty: the daemon's own.</summary>
    public string HostSpace { get; init; } = "";

    /// <summary>
    /// Path of a program that makes WireGuard interfaces instead of the kernel, such as <c>wireguard-go</c>; the
    /// environment's <c>SWARMNET_WIREGUARD</c> says it. Empty: the kernel does.
    /// </summary>
    public string WireGuardProgram { get; init; } = Environment.GetEnvironmentVariable("SWARMNET_WIREGUARD") ?? "";

    /// <summary>The host's end of all encrypted ways: a WireGuard interface.</summary>
    public string TunnelDevice { get; init; } = "sn1";

    /// <summary>Some kernels are started without it; then tasks have IPv4 addresses only.</summary>
    public bool HasIpv6 { get; init; } = System.IO.Directory.Exists("/proc/sys/net/ipv6");

    /// <summary>How long after the host's boot its engine may still be starting; zero without an engine.</summary>
    public TimeSpan EngineBootTime { get; init; }

    /// <summary>Between two looks at what others may have changed on the host.</summary>
    public TimeSpan Look { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>How long a task must be absent from the routes before its idle clients are reset.</summary>
    public TimeSpan ResetDelay { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>A <see cref="DnsTable"/>; several daemons of a machine do not meet.</summary>
    internal string NamesFile => Path.Combine(MemoryDirectory, $"names-{StableHash.Of(DataDirectory):x16}");

    /// <summary>See <see cref="Core.Model.ProxyFiles"/>.</summary>
    internal string ProxyDirectory => Path.Combine(MemoryDirectory, $"proxy-{StableHash.Of(DataDirectory):x16}");

    /// <summary>See <see cref="Core.Model.AccessLogFiles"/>.</summary>
    internal string AccessLogDirectory => Path.Combine(Directory, "access");

    /// <summary>All that networks keep on the disk.</summary>
    internal string Directory => Path.Combine(DataDirectory, "network");
}
