using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Microsoft.Extensions.Logging;
using Orchestrator.NodeAgent.Networks;
using Orchestrator.NodeAgent.Networks.Linux;
using Orchestrator.NodeAgent.Networks.Routing;
using Orchestrator.Tests.Support.Harness;

namespace Orchestrator.Tests.Support.Networks;

/// <summary>
/// Hosts on one bridge, each a network namespace with a <see cref="NodeNetwork"/>, and a client on another network. The
/// lab stands in for the managers. Disposing it removes everything.
/// </summary>
internal sealed class RouterLab : IAsyncDisposable
{
    internal const string Client = "192.0.2.10";
    internal const string Client6 = "fd02::10";
    internal const string Network = "my_net";

    private static int _labCount;

    private readonly NetworkTools _programs = new(TimeProvider.System);
    private readonly string _name = $"rl{Environment.ProcessId % 100000}x{Interlocked.Increment(ref _labCount)}";
    private readonly List<LabTask> _tasks = [];

    internal List<LabHost> Hosts { get; } = [];

    internal NetworkSpace ClientSpace => new(Path("c"));

    /// <summary>Path of the namespace that all packets between hosts go through.</summary>
    internal string Fabric => Path("f");

    internal Dictionary<string, RoutedNetwork> Networks { get; } = [];

    internal Dictionary<string, RoutedService> Services { get; } = [];

    internal Dictionary<string, RoutedName> Names { get; } = [];

    /// <summary>Services whose tasks are sent only to their own host, as if no other host were on their networks.</summary>
    internal HashSet<string> LocalServices { get; } = [];

    /// <summary>The nodes' cluster addresses are their IPv6 addresses.</summary>
    internal bool UsesIpv6 { get; set; }

    /// <inheritdoc cref="NetworkUpdate.OpenPorts"/>
    internal string? OpenPorts { get; set; } = "";

    /// <summary>A shell command that runs in each new task's namespace before the task joins its networks.</summary>
    internal string? TaskSetup { get; set; }

    /// <summary>A new daemon, which no manager has reached, attaches the next tasks.</summary>
    internal bool RestartsBeforeJoin { get; set; }

    internal static async Task<RouterLab> CreateAsync(int hosts)
    {
        if (!Environment.IsPrivilegedProcess)
            Assert.Ignore("needs root");
        var lab = new RouterLab();
        foreach (var name in new[] { "f", "c" })
            await lab.RunAsync("", "ip", "netns", "add", lab._name + name);
        await lab.BatchAsync("f", """
            link set lo up
            link add br0 type bridge
            addr add 10.97.0.254/24 dev br0
            addr add fd97::254/64 dev br0 nodad
            link set br0 up
            link add cl type veth peer name eth0 netns C
            addr add 192.0.2.1/24 dev cl
            addr add fd02::1/64 dev cl nodad
            link set cl up
            """);
        await lab.RunAsync(lab.Path("f"), "sh", "-c",
            "echo 1 >/proc/sys/net/ipv4/ip_forward; echo 1 >/proc/sys/net/ipv6/conf/all/forwarding");
        await lab.BatchAsync("c", """
            link set lo up
            addr add 192.0.2.10/24 dev eth0
            addr add fd02::10/64 dev eth0 nodad
            link set eth0 up
            route add default via 192.0.2.1
            route add default via fd02::1
            """);
        for (var i = 1; i <= hosts; i++)
            await lab.AddHostAsync(i);
        return lab;
    }

    /// <summary>Sends the current network configuration to all hosts and waits until they have applied it.</summary>
    internal Task TellAsync() => TellAsync([.. Hosts]);

    /// <summary>Sends the configuration only to these hosts.</summary>
    internal async Task TellAsync(params LabHost[] hosts)
    {
        foreach (var host in hosts)
            host.Network.Receive(SetFor(host));
        foreach (var host in hosts)
            await Eventually.TrueAsync(
                () => host.Network.Applied == host.Told, $"host {host.Number} carries what it was told",
                () => host.Network.Description.Error);
    }

    internal NetworkUpdate SetFor(LabHost host) => new()
    {
        Complete = true,
        ResultsIn = ++host.Told,
        Self = host.Number,
        OpenPorts = OpenPorts,
        Nodes =
        [
            .. Hosts.Select(each => new RoutedNode
            {
                Number = each.Number, Address = AddressOf(each), PublicKey = each.Network.Description.PublicKey,
            }),
        ],
        Networks = [.. Networks.Values],
        Services = [.. Services.Values],
        Names = [.. Names.Values],
        Tasks =
        [
            .. _tasks.Select(task => task.Row)
                .Where(row => row.Node == host.Number || !LocalServices.Contains(row.Service.Value)),
        ],
    };

    /// <returns>the node's cluster address</returns>
    internal string AddressOf(LabHost host) => UsesIpv6 ? host.Address6 : host.Address;

    internal void AddNetwork(int number, string name, bool isInternal = false, bool isIngress = false) =>
        Networks[name] = new RoutedNetwork
        {
            Id = new NetworkId(name), Number = number, Name = name, Internal = isInternal, Ingress = isIngress,
            Subnet = $"10.0.{number}.0/24", Gateway = $"10.0.{number}.1",
            Subnet6 = $"fd00:{number}::/64", Gateway6 = $"fd00:{number}::1",
        };

    /// <summary>Its virtual IPs are 10.0.N.X and fd00:N::X: N is the network number, X counts up from 100.</summary>
    internal void AddService(string name, string network, params PortConfig[] ports) =>
        Services[name] = new RoutedService
        {
            Id = new ServiceId(name), Name = name, Ports = [.. ports],
            Endpoints =
            [
                new RoutedEndpoint
                {
                    Network = new NetworkId(network),
                    Address = $"10.0.{Networks[network].Number}.{100 + Services.Count}",
                    Address6 = $"fd00:{Networks[network].Number}::{100 + Services.Count}",
                },
            ],
        };

    /// <summary>Starts a task whose port 80 returns the client's address, and joins it like a process task.</summary>
    internal async Task<LabTask> StartAsync(int host, string service, params string[] networks)
    {
        var number = _tasks.Count + 11;
        var id = new TaskId($"{number:00}task{Guid.NewGuid():N}"[..25]);
        var task = new LabTask(new RoutedTask
        {
            Id = id, Service = new ServiceId(service), Name = $"{service}.{number}", Node = host, IsReady = true,
            Addresses =
            [
                .. networks.Select(network => new NetworkAddress
                {
                    Network = new NetworkId(network),
                    Address = Networks[network].ExtraSubnets.LastOrDefault(Networks[network].Subnet).Replace("0/24", $"{number}"),
                    Address6 = $"fd00:{Networks[network].Number}::{number}",
                }),
            ],
        }, Process.Start(new ProcessStartInfo("unshare", ["--net", "sleep", "600"]))!);
        _tasks.Add(task);
        await Eventually.True("a namespace of its own", () => SpaceOf($"{task.Process.Id}") != SpaceOf("self"));
        if (TaskSetup is not null)
            await RunAsync($"/proc/{task.Process.Id}/ns/net", "sh", "-c", TaskSetup);
        await TellAsync();
        var ready = await Hosts[host - 1].Network.PrepareAsync(new TaskNetworks(
            id,
            [
                .. task.Row.Addresses.Select(address => new AssignedNetwork
                {
                    Network = Networks[address.Network.Value], Address = address.Address, Address6 = address.Address6,
                }),
            ], null), CancellationToken.None);
        if (RestartsBeforeJoin)
            await RestartAsync(Hosts[host - 1], static settings => settings);
        await Hosts[host - 1].Network.JoinAsync(id, task.Process.Id, ready.Attachments, CancellationToken.None);
        await UntilLinksCarryAsync(Hosts[host - 1], task);
        task.Serve();
        return task;
    }

    /// <summary>The kernel activates the router's end of a veth pair in the background once the task's end is up, and
    /// drops packets until then. A real task takes longer than that to become ready, but a lab task is ready at once.
    /// </summary>
    private async Task UntilLinksCarryAsync(LabHost host, LabTask task)
    {
        var router = await RouterOfAsync(host);
        foreach (var name in task.Row.Addresses.Select((_, index) => $"{VethPair.OuterName(task.Row.Id)}{index:00}"))
            await Eventually.Get(
                $"a carrier on {name}", () => RunAsync(router, "ip", "link", "show", "dev", name),
                link => link.Contains(" state UP ", StringComparison.Ordinal));
    }

    /// <summary>Simulates the loss of the task's node: client connections get no FIN or RST.</summary>
    internal async Task CutAsync(LabTask task)
    {
        _tasks.Remove(task);
        await RunAsync($"/proc/{task.Process.Id}/ns/net", "ip", "link", "set", "eth0", "down");
        await task.DisposeAsync();
    }

    /// <summary>Simulates a reboot: the host keeps its files and loses its kernel state.</summary>
    internal async Task LoseKernelStateAsync(LabHost host)
    {
        Programs.Kill(Programs.With($"network-helper {host.Settings.DataDirectory}").Single());
        var router = await RouterOfAsync(host);
        await RunAsync(host.Path, "ip", "link", "del", "sn0");
        await RunAsync(router, "ip", "link", "del", "vx0");
        await RunAsync("", "ip", "netns", "del", System.IO.Path.GetFileName(router));
        await RunAsync(host.Path, "nft", "flush", "ruleset");
    }

    /// <returns>the conntrack entries of the host's router</returns>
    internal async Task<string> FlowsAsync(LabHost host) => await RunAsync(await RouterOfAsync(host), "conntrack", "-L");

    /// <returns>path of the network namespace that carries the host's networks</returns>
    internal async Task<string> RouterOfAsync(LabHost host)
    {
        var inode = (await RunAsync(host.Path, "readlink", "/proc/self/ns/net")).Trim()["net:[".Length..^1];
        return $"/run/netns/swarmnet-{inode}";
    }

    /// <summary>Moves one data packet out of the TCP window, like a late packet. The sender retransmits it.</summary>
    /// <param name="hook">the netfilter hook that the packet passes in the namespace</param>
    /// <param name="which">an nft expression that matches the packets</param>
    internal Task CorruptOneAsync(string space, string hook, string which) => _programs.RunAsync(
        space, ["nft", "-f", "-"], $$"""
            table ip spoilt {
              chain passed { type filter hook {{hook}} priority 0;
                {{which}} tcp flags & psh == psh numgen inc mod 100000 == 0 tcp sequence set 1
              }
            }

            """, CancellationToken.None);

    /// <summary>Simulates a daemon restart on the host.</summary>
    internal static async Task RestartAsync(LabHost host, Func<NodeNetworkSettings, NodeNetworkSettings> settings)
    {
        await host.StopAsync();
        host.Settings = settings(host.Settings);
        host.Start();
        await host.Network.WaitForKeyAsync(CancellationToken.None);
    }

    internal async Task EndAsync(LabTask task)
    {
        _tasks.Remove(task);
        await task.DisposeAsync();
        await Hosts[task.Row.Node - 1].Network.ReleaseAsync(task.Row.Id, CancellationToken.None);
    }

    /// <returns>the server's response, or the name of the error</returns>
    internal static async Task<string> AskAsync(NetworkSpace from, string address, int port)
    {
        var ip = IPAddress.Parse(address);
        using var socket = from.Tcp(ip.AddressFamily);
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(5));
        try
        {
            await socket.ConnectAsync(new IPEndPoint(ip, port), limit.Token);
            return await SayAsync(socket);
        }
        catch (SocketException e)
        {
            return $"{e.SocketErrorCode}";
        }
        catch (OperationCanceledException)
        {
            return "no answer";
        }
    }

    internal static async Task<string> SayAsync(Socket socket)
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(5));
        var answer = new byte[200];
        try
        {
            await socket.SendAsync("hello"u8.ToArray(), limit.Token);
            return Encoding.UTF8.GetString(answer, 0, await socket.ReceiveAsync(answer, limit.Token));
        }
        catch (SocketException e)
        {
            return $"{e.SocketErrorCode}";
        }
        catch (OperationCanceledException)
        {
            return "no answer";
        }
    }

    internal Task<string> RunAsync(string space, params string[] command) =>
        _programs.RunAsync(space, [.. command], "", CancellationToken.None);

    public async ValueTask DisposeAsync()
    {
        foreach (var task in _tasks)
            await task.DisposeAsync();
        foreach (var host in Hosts)
        {
            await host.StopAsync();
            await host.RemoveAsync();
            host.Dispose();
            Directory.Delete(host.Settings.DataDirectory, recursive: true);
        }
        foreach (var name in Hosts.Select(host => $"h{host.Number}").Append("f").Append("c"))
            await RunAsync("", "ip", "netns", "del", _name + name);
    }

    private async Task AddHostAsync(int number)
    {
        await RunAsync("", "ip", "netns", "add", $"{_name}h{number}");
        await BatchAsync("f", $"""
            link add v{number} type veth peer name eth0 netns {_name}h{number}
            link set v{number} master br0 up
            """);
        await BatchAsync($"h{number}", $"""
            link set lo up
            addr add 10.97.0.{number}/24 dev eth0
            addr add fd97::{number}/64 dev eth0 nodad
            link set eth0 up
            route add default via 10.97.0.254
            route add default via fd97::254
            """);
        var host = new LabHost(number, Path($"h{number}"));
        host.Start();
        Hosts.Add(host);
    }

    private Task<string> BatchAsync(string space, string text) => _programs.RunAsync(
        Path(space), ["ip", "-batch", "-"], text.Replace("netns C", $"netns {_name}c") + "\n", CancellationToken.None);

    private string Path(string space) => $"/run/netns/{_name}{space}";

    private static string? SpaceOf(string process) => new FileInfo($"/proc/{process}/ns/net").LinkTarget;
}

/// <summary>A lab host with the daemon's networking component.</summary>
internal sealed class LabHost(int number, string space) : IDisposable
{
    private static readonly ILoggerFactory Loggers = LoggerFactory.Create(logging => logging.AddSimpleConsole());

    private CancellationTokenSource _life = new();
    private Task _loop = Task.CompletedTask;

    internal int Number => number;

    internal string Address => $"10.97.0.{number}";

    internal string Address6 => $"fd97::{number}";

    internal string Path => space;

    internal NetworkSpace Space { get; } = new(space);

    internal ulong Told { get; set; }

    internal NodeNetworkSettings Settings { get; set; } = SettingsOf(space);

    internal NodeNetwork Network { get; private set; } = null!;

    /// <summary>The helper runs on the host. Its only name server is the lab client: no query leaves the lab.</summary>
    private static NodeNetworkSettings SettingsOf(string space)
    {
        var directory = Directory.CreateTempSubdirectory("swarmnet-router").FullName;
        var binary = $"{directory}/swarmnet";
        File.WriteAllText(binary, $"#!/bin/sh\nexec nsenter --net={space} {Programs.Swarmnet} \"$@\"\n");
        File.SetUnixFileMode(binary, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        File.WriteAllText($"{directory}/resolv.conf", $"nameserver {RouterLab.Client}\n");
        return new NodeNetworkSettings(directory, binary, "")
        {
            HostNetns = space, Plugin = "", Resolvers = $"{directory}/resolv.conf",
        };
    }

    internal void Start()
    {
        _life.Dispose();
        _life = new CancellationTokenSource();
        Network = new NodeNetwork(Settings, TimeProvider.System, Loggers);
        _loop = Network.RunAsync(_life.Token);
    }

    /// <summary>Simulates a daemon exit: the kernel state remains.</summary>
    internal async Task StopAsync()
    {
        await _life.CancelAsync();
        await _loop.ContinueWith(static _ => { }, TaskScheduler.Default);
        Network.Dispose();
    }

    /// <summary>Simulates leaving the cluster, with a new daemon that has no network configuration yet.</summary>
    internal async Task RemoveAsync()
    {
        using var network = new NodeNetwork(Settings, TimeProvider.System, Loggers);
        await network.RemoveAsync(CancellationToken.None);
    }

    public void Dispose()
    {
        _life.Dispose();
        Network.Dispose();
    }
}

/// <summary>A task of the lab: a namespace that a process holds, and a server in it.</summary>
internal sealed class LabTask(RoutedTask row, Process process) : IAsyncDisposable
{
    private readonly CancellationTokenSource _life = new();
    private readonly List<Task> _serving = [];

    internal RoutedTask Row { get; set; } = row;

    internal Process Process => process;

    internal NetworkSpace Space { get; } = NetworkSpace.OfProcess(process.Id);

    internal string Address => Row.Addresses[0].Address;

    internal string Address6 => Row.Addresses[0].Address6;

    internal void Serve()
    {
        var streams = Space.Make(() =>
        {
            var socket = new Socket(AddressFamily.InterNetworkV6, SocketType.Stream, ProtocolType.Tcp) { DualMode = true };
            socket.Bind(new IPEndPoint(IPAddress.IPv6Any, 80));
            socket.Listen();
            return socket;
        });
        var datagrams = Space.Make(() =>
        {
            var socket = new Socket(AddressFamily.InterNetworkV6, SocketType.Dgram, ProtocolType.Udp) { DualMode = true };
            socket.Bind(new IPEndPoint(IPAddress.IPv6Any, 80));
            return socket;
        });
        _serving.Add(AcceptAsync(streams));
        _serving.Add(EchoAsync(datagrams));
    }

    public async ValueTask DisposeAsync()
    {
        await _life.CancelAsync();
        await Task.WhenAll(_serving);
        _life.Dispose();
        process.Kill();
        await process.WaitForExitAsync();
        process.Dispose();
    }

    private async Task AcceptAsync(Socket server)
    {
        using (server)
            try
            {
                while (true)
                    _ = TalkAsync(await server.AcceptAsync(_life.Token));
            }
            catch (OperationCanceledException)
            {
            }
    }

    private async Task TalkAsync(Socket client)
    {
        using (client)
            try
            {
                var buffer = new byte[100];
                while (await client.ReceiveAsync(buffer, _life.Token) > 0)
                    await client.SendAsync(Response(client.RemoteEndPoint!), _life.Token);
            }
            catch (Exception e) when (e is OperationCanceledException or SocketException)
            {
            }
    }

    private async Task EchoAsync(Socket server)
    {
        using (server)
            try
            {
                var buffer = new byte[100];
                while (true)
                {
                    var request = await server.ReceiveFromAsync(buffer, new IPEndPoint(IPAddress.IPv6Any, 0), _life.Token);
                    await server.SendToAsync(Response(request.RemoteEndPoint), request.RemoteEndPoint, _life.Token);
                }
            }
            catch (OperationCanceledException)
            {
            }
    }

    /// <summary><c>web.11 sees 192.0.2.10</c></summary>
    private byte[] Response(EndPoint client)
    {
        var address = ((IPEndPoint)client).Address;
        return Encoding.UTF8.GetBytes($"{Row.Name} sees {(address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address)}");
    }
}
