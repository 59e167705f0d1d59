using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using Orchestrator.NodeAgent.Networks;
using Orchestrator.NodeAgent.Networks.Dns;
using Orchestrator.NodeAgent.Networks.HelperProcess;
using Orchestrator.NodeAgent.Networks.Routing;
using Orchestrator.Tests.Support.Networks;

namespace Orchestrator.Tests.Integration.Networks;

/// <summary>
/// A task queries the real network helper process. The host is a network namespace, with a fake upstream DNS server
/// on its loopback.
/// </summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[Category("Lab"), Category("Component")]
public sealed class HelperTests : IAsyncDisposable
{
    private static readonly TaskId ClientTask = new("a1b2c3d4e5f6g7h8i9j0k1l2m");
    private static readonly IPEndPoint Names = IPEndPoint.Parse("169.254.77.53:53");

    /// <summary>Nothing is retransmitted, so a lost request times out at any limit. A busy host only delays one.</summary>
    private static readonly TimeSpan Patience = Eventually.Patience / 2;

    private readonly string _directory = Directory.CreateTempSubdirectory("snhelper").FullName;
    private readonly List<HelperLauncher> _launchers = [];
    private readonly List<Socket> _servers = [];
    private ConnectorLab _lab = null!;
    private NetworkSpace _task = null!;
    private HelperOptions _options = null!;

    /// <summary>DNS responses received so far; the next field counts plugin responses.</summary>
    private int _answers;
    private int _calls;

    private string PluginSocket => Path.Combine(_directory, "plugins", "swarmnet.sock");

    [SetUp]
    public async Task StartAsync()
    {
        _lab = await ConnectorLab.CreateAsync();
        var pid = await _lab.StartTaskAsync();
        _task = NetworkSpace.OfProcess(pid);
        using var connector = new Connector(_lab.Programs, _lab.Router, _lab.HostPid);
        var attachment = Attachment.Parse("gate@1 addr@10.0.1.5 gw@10.0.1.1 net@1 subnet@10.0.1.0/24 mtu@1450")!;
        await connector.JoinAsync(ClientTask, pid, [attachment], default);

        _options = new HelperOptions(
            Path.Combine(_directory, "network"), Path.Combine(_directory, "names"), _lab.Router, PluginSocket,
            Path.Combine(_directory, "resolv.conf"));
        Directory.CreateDirectory(_options.Directory);
        await File.WriteAllTextAsync(_options.Resolvers, "nameserver 127.0.0.1\n");
        Serve("127.0.0.1", "192.0.2.1");
        WriteNames("10.0.1.2");
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var launcher in _launchers)
            await launcher.StopAsync();
        foreach (var server in _servers)
            server.Dispose();
        if (_lab is not null)
            await _lab.DisposeAsync();
        Directory.Delete(_directory, recursive: true);
    }

    [Test]
    public async Task A_task_resolves_cluster_names_and_external_names()
    {
        await Launcher("one").EnsureAsync(default);

        Assert.That(await DigAsync("web"), Is.EqualTo("10.0.1.2 600"));
        Assert.That(await DigAsync("web", isStream: true), Is.EqualTo("10.0.1.2 600"));
        Assert.That(await DigAsync("example.com"), Is.EqualTo("192.0.2.1 60"));
        Assert.That(await DigAsync("example.com", isStream: true), Is.EqualTo("192.0.2.1 60"));
    }

    [Test]
    public async Task Changes_to_the_name_table_and_resolv_conf_apply_immediately()
    {
        await Launcher("one").EnsureAsync(default);
        Assert.That(await DigAsync("web"), Is.EqualTo("10.0.1.2 600"));
        Assert.That(await DigAsync("example.com"), Is.EqualTo("192.0.2.1 60"));

        for (var i = 10; i < 40; i++)
        {
            WriteNames($"10.0.1.{i}");
            Assert.That(await DigAsync("web"), Is.EqualTo($"10.0.1.{i} 600"));
        }
        await File.WriteAllTextAsync(_options.DnsTableFile, "{ half");
        Assert.That(await DigAsync("web"), Is.EqualTo("10.0.1.39 600"), "a damaged file leaves what was there");

        Serve("127.0.0.2", "192.0.2.2");
        await File.WriteAllTextAsync(_options.Resolvers, "nameserver 127.0.0.2\n");
        Assert.That(await DigAsync("example.com"), Is.EqualTo("192.0.2.2 60"));
    }

    [Test]
    public async Task No_query_is_lost_while_the_helper_binary_is_replaced()
    {
        await Launcher("one").EnsureAsync(default);
        using var end = new CancellationTokenSource();
        var querying = Enumerable.Range(0, 8).Select(i => QueryLoopAsync(i, end.Token)).ToArray();
        var calling = CallLoopAsync(end.Token);

        var pids = new HashSet<int>();
        foreach (var name in new[] { "two", "three", "four", "five" })
        {
            await Launcher(name).EnsureAsync(default);
            pids.Add(HelperPidFile.Load(_options.PidFile)!.Pid);
            var (answers, calls) = (_answers, _calls);
            await Eventually.True("answers of the new one", () =>
                querying.Append(calling).Any(task => task.IsCompleted) || (_answers > answers + 50 && _calls > calls + 5));
        }
        await end.CancelAsync();

        Assert.That(pids, Has.Count.EqualTo(4));
        await Task.WhenAll(querying.Append(calling));
    }

    [Test]
    public async Task A_running_helper_is_kept_and_a_killed_one_is_restarted()
    {
        var launcher = Launcher("one");
        await launcher.EnsureAsync(default);
        var first = HelperPidFile.Load(_options.PidFile)!;
        await launcher.EnsureAsync(default);
        await Launcher("one").EnsureAsync(default);
        Assert.That(HelperPidFile.Load(_options.PidFile), Is.EqualTo(first));

        using (var process = System.Diagnostics.Process.GetProcessById(first.Pid))
            process.Kill();
        await Eventually.True("its end", () => !first.IsRunning);
        await launcher.EnsureAsync(default);

        Assert.That(await DigAsync("web"), Is.EqualTo("10.0.1.2 600"));
        Assert.That(await PluginAsync(), Does.Contain("NetworkDriver"));
    }

    [Test]
    public async Task Nothing_is_left_when_the_node_has_left_its_cluster()
    {
        var launcher = Launcher("one");
        await launcher.EnsureAsync(default);
        var helper = HelperPidFile.Load(_options.PidFile)!;

        await launcher.StopAsync();
        await launcher.StopAsync();

        Assert.That((helper.IsRunning, File.Exists(PluginSocket), File.Exists(_options.PidFile)), Is.EqualTo((false, false, false)));
    }

    [Test]
    public async Task The_helper_exits_when_the_daemons_directory_is_removed()
    {
        await Launcher("one").EnsureAsync(default);
        var helper = HelperPidFile.Load(_options.PidFile)!;
        Directory.Delete(_options.Directory, recursive: true);
        await Eventually.True("its end", () => !helper.IsRunning);
        Assert.That(File.Exists(PluginSocket), Is.False);
    }

    [Test]
    public async Task A_helper_start_failure_reports_its_reason()
    {
        _options = _options with { Router = "/run/netns/nowhere-at-all" };
        var error = await Assert.ThrowsAsync<NetworkException>(() => Launcher("one").EnsureAsync(default));
        Assert.That(error!.Message, Does.Contain("failed to start").And.Contain("/run/netns/nowhere-at-all"));
    }

    [Test]
    public async Task The_helper_is_fully_detached_from_its_parent()
    {
        await Launcher("one").EnsureAsync(default);
        var pid = HelperPidFile.Load(_options.PidFile)!.Pid;
        var stat = await File.ReadAllTextAsync($"/proc/{pid}/stat");
        Assert.That(stat[(stat.LastIndexOf(')') + 2)..].Split(' ')[3], Is.EqualTo($"{pid}"), "a session of its own");
        Assert.That(await File.ReadAllTextAsync($"/proc/{pid}/environ"), Does.Not.Contain("HOME="));
        Assert.That(new FileInfo($"/proc/{pid}/fd/1").LinkTarget, Is.EqualTo("/dev/null"));
        Assert.That(new FileInfo($"/proc/{pid}/cwd").LinkTarget, Is.EqualTo("/"));
    }

    /// <summary>Creates a distinct wrapper binary per name, which runs on the lab's host.</summary>
    private HelperLauncher Launcher(string name)
    {
        var binary = Path.Combine(_directory, name);
        if (!File.Exists(binary))
        {
            File.WriteAllText(binary, $"#!/bin/sh\nexec nsenter --net={_lab.Host} {Programs.Swarmnet} \"$@\"\n");
            File.SetUnixFileMode(binary, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        }
        var launcher = new HelperLauncher(_options, binary, TimeProvider.System);
        _launchers.Add(launcher);
        return launcher;
    }

    private void WriteNames(string address)
    {
        var table = new DnsTable
        {
            ZonesByIp = { ["10.0.1.5"] = [1] },
            Zones = { [1] = new DnsZone { Name = "one", Records = { ["web"] = new AddressRecords([address], [], true) } } },
        };
        File.WriteAllText(_options.DnsTableFile + ".new", JsonSerializer.Serialize(table, NameTableJson.Default.DnsTable));
        File.Move(_options.DnsTableFile + ".new", _options.DnsTableFile, overwrite: true);
    }

    /// <summary>Sends queries in a loop without retries. A query without a response fails the test.</summary>
    private async Task QueryLoopAsync(int number, CancellationToken ct)
    {
        var name = number % 2 == 0 ? "web" : "example.com";
        for (; !ct.IsCancellationRequested; Interlocked.Increment(ref _answers))
            Assert.That(await DigAsync(name, isStream: number % 4 > 1), Does.Contain(".0"), $"{name} after {_answers}");
    }

    private async Task CallLoopAsync(CancellationToken ct)
    {
        for (; !ct.IsCancellationRequested; Interlocked.Increment(ref _calls))
            Assert.That(await PluginAsync(), Does.Contain("NetworkDriver"), $"after {_calls}");
    }

    /// <returns>the records, or why there are none</returns>
    private async Task<string> DigAsync(string name, bool isStream = false)
    {
        using var limit = new CancellationTokenSource(Patience);
        using var socket = isStream ? _task.Tcp() : _task.Udp();
        await socket.ConnectAsync(Names, limit.Token);
        var query = DnsMessages.Ask(name, DnsMessages.A);
        if (isStream)
        {
            await DnsStream.WriteAsync(socket, query, limit.Token);
            return Text((await DnsStream.ReadAsync(socket, limit.Token))!);
        }
        await socket.SendAsync(query, limit.Token);
        var buffer = new byte[512];
        return Text(buffer[..await socket.ReceiveAsync(buffer, limit.Token)]);

        static string Text(byte[] reply) => DnsMessages.Read(reply) is { Records: [_, ..] records }
            ? string.Join(',', records)
            : $"reason {reply[3] & 15}";
    }

    private async Task<string> PluginAsync()
    {
        using var limit = new CancellationTokenSource(Patience);
        using var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        await socket.ConnectAsync(new UnixDomainSocketEndPoint(PluginSocket), limit.Token);
        await socket.SendAsync("POST /Plugin.Activate HTTP/1.1\r\nHost: x\r\n\r\n"u8.ToArray(), limit.Token);
        await using var stream = new NetworkStream(socket);
        using var reader = new StreamReader(stream);
        return await reader.ReadToEndAsync(limit.Token);
    }

    /// <summary>Starts a DNS server on the host's loopback that resolves every name to one address.</summary>
    private void Serve(string server, string address)
    {
        var place = new IPEndPoint(IPAddress.Parse(server), 53);
        var host = new NetworkSpace(_lab.Host);
        var datagrams = host.Udp();
        datagrams.Bind(place);
        var streams = host.Tcp();
        streams.Bind(place);
        streams.Listen();
        _servers.AddRange([datagrams, streams]);
        _ = DatagramsAsync();
        _ = StreamsAsync();

        async Task DatagramsAsync()
        {
            var buffer = new byte[512];
            while (true)
            {
                var received = await datagrams.ReceiveFromAsync(buffer, new IPEndPoint(IPAddress.Any, 0));
                await datagrams.SendToAsync(
                    DnsMessages.Reply(buffer[..received.ReceivedBytes], 0, address), received.RemoteEndPoint);
            }
        }

        async Task StreamsAsync()
        {
            while (true)
            {
                using var connection = await streams.AcceptAsync();
                if (await DnsStream.ReadAsync(connection, default) is { } query)
                    await DnsStream.WriteAsync(connection, DnsMessages.Reply(query, 0, address), default);
            }
        }
    }
}
