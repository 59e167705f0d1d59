using System.Diagnostics;
using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.Tests.Integration.Networks;

/// <summary>A host and its router as isolated network namespaces, with processes. Disposal removes all.</summary>
internal sealed class ConnectorLab : IAsyncDisposable
{
    /// <summary>The part of the router's nftables table that joining needs.</summary>
    private const string Table = """
        table inet sn {
          set own4 { type ifname . ipv4_addr; }
          set own6 { type ifname . ipv6_addr; }
          set hairpin4 { type ipv4_addr . ipv4_addr; }
          set hairpin6 { type ipv6_addr . ipv6_addr; }
          map from { type ifname : verdict; }
          chain net_1 { accept; }
          chain net_2 { accept; }
        }
        """;

    private static int _created;

    private readonly List<Process> _processes = [];
    private readonly string _name = $"sn{Environment.ProcessId % 100000}x{Interlocked.Increment(ref _created)}";

    internal NetworkTools Programs { get; } = new(TimeProvider.System);

    internal string Router => $"/run/netns/{_name}r";

    internal string Host => $"/run/netns/{_name}h";

    /// <summary>A process in the host's namespace.</summary>
    internal int HostPid { get; private set; }

    internal static async Task<ConnectorLab> CreateAsync()
    {
        if (!Environment.IsPrivilegedProcess)
            Assert.Ignore("needs root");
        var lab = new ConnectorLab();
        await lab.RunAsync("", "ip", "netns", "add", lab._name + "r");
        await lab.RunAsync("", "ip", "netns", "add", lab._name + "h");
        await lab.Programs.RunAsync(lab.Router, ["nft", "-f", "-"], Table, CancellationToken.None);
        await lab.Programs.RunAsync(lab.Router, ["ip", "-batch", "-"], """
            link set lo up
            addr add 169.254.77.53/32 dev lo
            addr add 10.0.1.1/32 dev lo
            addr add 10.0.2.1/32 dev lo
            """, CancellationToken.None);
        await lab.RunAsync(lab.Router, "sh", "-c", "echo 1 >/proc/sys/net/ipv4/tcp_migrate_req");
        await lab.RunAsync(lab.Host, "ip", "link", "set", "lo", "up");
        lab.HostPid = lab.Start("nsenter", $"--net={lab.Host}", "sleep", "600").Id;
        await SettleAsync(lab.HostPid);
        return lab;
    }

    /// <summary>Starts a process in its own network namespace, as a task's supervisor does.</summary>
    internal async Task<int> StartTaskAsync()
    {
        var pid = Start("unshare", "--net", "sleep", "600").Id;
        await SettleAsync(pid);
        return pid;
    }

    internal Process Start(string program, params string[] arguments)
    {
        var process = Process.Start(new ProcessStartInfo(program, arguments))!;
        _processes.Add(process);
        return process;
    }

    internal async Task EndAsync(int pid)
    {
        var process = _processes.Single(process => process.Id == pid);
        process.Kill();
        await process.WaitForExitAsync();
    }

    internal Task<string> RunAsync(string space, params string[] command) =>
        Programs.RunAsync(space, [.. command], "", CancellationToken.None);

    /// <returns>the router's nftables table, whose sets list the joined endpoints</returns>
    internal async Task<string> SetsAsync() => await RunAsync(Router, "nft", "list", "table", "inet", "sn");

    public async ValueTask DisposeAsync()
    {
        foreach (var process in _processes)
        {
            process.Kill();
            await process.WaitForExitAsync();
            process.Dispose();
        }
        await RunAsync("", "ip", "netns", "del", _name + "r");
        await RunAsync("", "ip", "netns", "del", _name + "h");
    }

    /// <summary>Waits until the program has entered its namespace.</summary>
    private static Task SettleAsync(int pid) =>
        Eventually.True("a namespace of its own", () => SpaceOf($"{pid}") != SpaceOf("self"));

    private static string? SpaceOf(string process) => new FileInfo($"/proc/{process}/ns/net").LinkTarget;
}
