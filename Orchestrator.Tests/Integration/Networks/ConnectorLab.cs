using System.Diagnostics;
using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.Tests.Integration.Networks;

/// <summary>
/// A host and its router, each a network namespace with nothing around it, and processes that live in one. All of it
/// ends with this object.
/// </summary>
internal sealed class ConnectorLab : IAsyncDisposable
{
    /// <summary>What the router's own part makes, as far as joining needs it.</summary>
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

    private static int _made;

    private readonly List<Process> _processes = [];
    private readonly string _name = $"sn{Environment.ProcessId % 100000}x{Interlocked.Increment(ref _made)}";

    internal NetworkPrograms Programs { get; } = new(TimeProvider.System);

    internal string Router => $"/run/netns/{_name}r";

    internal string Host => $"/run/netns/{_name}h";

    /// <summary>A process that lives on the host.</summary>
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

    /// <summary>A process with a network namespace of its own, as a task's supervisor makes it.</summary>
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

    /// <returns>all that the router's sets say of who is joined</returns>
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
