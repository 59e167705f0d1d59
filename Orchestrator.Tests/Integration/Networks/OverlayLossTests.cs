using System.Diagnostics;
using System.Net.Sockets;
using System.Text.RegularExpressions;

namespace Orchestrator.Tests.Integration.Networks;

/// <summary>Traffic to published services while tasks, daemons, engines, hosts and firewalls fail or change.</summary>
[Category("Lab"), Category("Quiet")]
[NonParallelizable]
internal sealed partial class OverlayLossTests
{
    private const int Port = 8080;
    private static readonly TimeSpan FirewallTimeout = TimeSpan.FromSeconds(35);

    private LabCluster _cluster = null!;

    private Lab Lab => _cluster.Lab;

    [OneTimeSetUp]
    public async Task UpAsync()
    {
        _cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, 3);
        (await _cluster.Manager.DockerAsync("swarm", "update", "--dispatcher-heartbeat", "1s")).Succeeded();
        (await _cluster.Manager.SwarmnetAsync("network", "create", "-d", "overlay", "net")).Succeeded();
    }

    [OneTimeTearDown]
    public async Task DownAsync()
    {
        if (_cluster is not null)
            await _cluster.DisposeAsync();
    }

    [TearDown]
    public async Task RemoveAsync()
    {
        foreach (var service in (await _cluster.Api.ReadAsync("/services")).AsArray())
            (await _cluster.Api.DeleteAsync($"/services/{(string)service!["ID"]!}")).Succeeded();
        await _cluster.WaitSpreadAsync(0, 0, 0);
    }

    [Test]
    public async Task An_update_a_scale_down_and_a_drain_lose_no_request()
    {
        await WebAsync("web", 4, "--update-parallelism", "2");
        await using var load = LoadOn(1, 2, 3);
        await load.AnsweredMoreAsync(100);
        var steps = new List<string>();
        await StepAsync("service", "update", "--quiet", "--env-add", "MORE=1", "web");
        await load.AnsweredMoreAsync(100);
        await StepAsync("service", "scale", "web=2");
        await load.AnsweredMoreAsync(100);
        var host = await HostOfAsync((await _cluster.Api.WaitRunningAsync("web", 2))[0]);
        await StepAsync("node", "update", "--availability", "drain", $"host{host}");
        await Eventually.Get("two tasks elsewhere", () => _cluster.ContainersAsync(host), left => left.IsEmpty);
        await _cluster.Api.WaitRunningAsync("web", 2);
        await load.AnsweredMoreAsync(100);
        await StepAsync("node", "update", "--availability", "active", $"host{host}");
        var result = await load.EndAsync();
        await TestContext.Out.WriteLineAsync($"{result.Count} requests");
        Assert.That(result.Failures, Is.Empty, string.Join("; ", steps));

        async Task StepAsync(params string[] command)
        {
            steps.Add($"{TimeProvider.System.GetUtcNow():HH:mm:ss.fff}Z {string.Join(' ', command)}");
            (await _cluster.Manager.SwarmnetAsync(command)).Succeeded();
        }
    }

    [Test]
    [Category("Long")]
    public async Task A_client_with_a_fixed_udp_port_moves_on_when_its_task_goes()
    {
        await _cluster.CreateWebAsync("udp", "--network", "net", "--publish", $"{Port}:80/udp", "--replicas", "2",
            "--replicas-max-per-node", "1", "--constraint", "node.hostname!=host1");
        var tasks = await _cluster.Api.WaitRunningAsync("udp", 2);
        await using var first = UdpEcho.Start("first", tasks[0].Network(), 80);
        await using var second = UdpEcho.Start("second", tasks[1].Network(), 80);
        using var client = Lab.Client.Udp();
        var each = TimeSpan.FromMilliseconds(200);
        var before = await Eventually.Get("an answer", () => UdpEcho.AskAsync(client, Lab.At(1, Port), each), seen => seen is not null);
        var owner = before!.Split(' ')[0];
        Assert.That(await UdpEcho.AskAsync(client, Lab.At(1, Port), each), Does.StartWith(owner), "a flow stays at its task");
        var host = await HostOfAsync(tasks[owner == "first" ? 0 : 1]);
        (await _cluster.Manager.SwarmnetAsync("node", "update", "--availability", "drain", "--deadline", "0s",
            $"host{host}")).Succeeded();
        // Each datagram renews the flow's conntrack entry, so the client moves only if the router deletes that entry.
        await Eventually.Get("an answer of the other task", () => UdpEcho.AskAsync(client, Lab.At(1, Port), each),
            seen => seen is not null && !seen.StartsWith(owner, StringComparison.Ordinal));
        (await _cluster.Manager.SwarmnetAsync("node", "update", "--availability", "active", $"host{host}")).Succeeded();
    }

    [Test]
    [Category("Long")]
    public async Task Connections_to_a_lost_host_are_reset_while_it_is_still_cut_off()
    {
        await WebAsync("web", 1, "--constraint", "node.hostname==host3");
        using var client = Lab.Client.Tcp();
        await client.ConnectAsync(Lab.At(1, Port));
        // A service's last task would stay routed until the probe of its node's data path has failed.
        (await _cluster.Manager.SwarmnetAsync("service", "update", "--quiet", "--constraint-rm", "node.hostname==host3",
            "--replicas", "2", "--update-monitor", "1ms", "web")).Succeeded();
        await Lab.Cut(3);
        var ended = EndOfAsync(client);
        await _cluster.WaitNodeAsync(3, "down");
        // The reset answers the client's next retransmission, so its time depends on TCP's backoff.
        var reason = await ended.WaitAsync(Eventually.Patience);
        await Lab.Heal(3);
        await _cluster.WaitNodeAsync(3, "ready");
        Assert.That(reason, Is.EqualTo(SocketError.ConnectionReset));
    }

    [Test]
    public async Task Connections_DNS_ports_and_engines_keep_working_while_all_daemons_are_down()
    {
        await WebAsync("web", 3, "--replicas-max-per-node", "1");
        await WebAsync("spare", 1, "--constraint", "node.hostname==host2", "--publish-none");
        var tasks = await _cluster.Api.WaitRunningAsync("web", 3);
        var spare = (await _cluster.Api.WaitRunningAsync("spare", 1))[0];
        await tasks[0].Network().WaitAnswerAsync(await _cluster.VirtualAddressAsync("spare", "net"));
        await using var load = LoadOn(1, 2, 3);
        using var client = Lab.Client.Tcp();
        await client.ConnectAsync(Lab.At(1, Port));
        for (var host = 1; host <= 3; host++)
            await _cluster.Daemon(host).Kill9Async();
        await load.AnsweredMoreAsync(600);
        foreach (var task in tasks)
            Assert.That(await _cluster.LookUpAsync(task, "tasks.web"), Has.Length.EqualTo(3));
        Assert.That((await Lab.InTaskAsync(tasks[0].Pid, "curl", "-sSm4", "http://spare/")).Succeeded(), Does.StartWith("spare."));
        var logged = Lab.EngineLog(2).Length;
        await Lab.DockerAsync(2, "inspect", spare.ContainerId);
        await Lab.DockerAsync(2, "kill", spare.ContainerId);
        await Lab.DockerAsync(2, "wait", spare.ContainerId);
        Assert.That(Lab.EngineLog(2)[logged..], Does.Not.Match("Unable to (locate|connect to) plugin"),
            "the engine waited for its network driver");
        Assert.That(await GetAsync(client), Does.EndWith("ok"), "the connection from before");

        for (var host = 1; host <= 3; host++)
            await _cluster.Daemon(host).StartAgainAsync();
        for (var host = 1; host <= 3; host++)
            await _cluster.WaitNodeAsync(host, "ready");
        await _cluster.Api.WaitRunningAsync("spare", 1);
        await load.AnsweredMoreAsync(200);
        Assert.That((await load.EndAsync()).Failures, Is.Empty);
        Assert.That((await _cluster.Api.WaitRunningAsync("web", 3)).Select(task => task.Id), Is.EquivalentTo(tasks.Select(task => task.Id)));
    }

    [Test]
    [Category("Long")]
    public async Task An_engine_restart_leaks_nothing_and_with_live_restore_loses_no_request()
    {
        await WebAsync("web", 3, "--replicas-max-per-node", "1", "--restart-delay", "500ms");
        await Lab.StopEngine(2);
        await Lab.StartEngine(2, "--live-restore");
        await _cluster.Api.WaitRunningAsync("web", 3);
        await AnswersAsync(1, 2, 3);
        await NothingLeftOverAsync(2);

        await using var load = LoadOn(1, 2, 3);
        await Lab.StopEngine(2);
        await load.AnsweredMoreAsync(200);
        await Lab.StartEngine(2, "--live-restore");
        await _cluster.WaitEngineAsync(2, answers: true);
        await load.AnsweredMoreAsync(100);
        Assert.That((await load.EndAsync()).Failures, Is.Empty);
    }

    [Test]
    [Category("Long")]
    public async Task A_rebooted_host_restores_its_networks_without_leftovers()
    {
        await WebAsync("web", 3, "--replicas-max-per-node", "1", "--restart-delay", "500ms");
        await Lab.Reboot(3);
        await _cluster.Daemon(3).ExitCodeAsync();
        await _cluster.Daemon(3).StartAgainAsync();
        await _cluster.WaitNodeAsync(3, "ready");
        await _cluster.Api.WaitRunningAsync("web", 3);
        await AnswersAsync(1, 2, 3);
        await NothingLeftOverAsync(3);
    }

    [Test]
    [Category("Long")]
    public async Task A_strict_host_firewall_is_tolerated_and_flushed_rules_are_restored()
    {
        await WebAsync("web", 3, "--replicas-max-per-node", "1");
        const string strict = """
            set -e
            iptables -A INPUT -m state --state ESTABLISHED,RELATED -j ACCEPT
            iptables -A INPUT -i lo -j ACCEPT
            iptables -A INPUT -p tcp -m multiport --dports 2377,8080 -j ACCEPT
            iptables -A INPUT -p udp --dport 4789 -j ACCEPT
            iptables -P INPUT DROP
            iptables -P FORWARD DROP
            """;
        (await Lab.RunAsync(2, "sh", "-c", strict)).Succeeded();
        await AnswersAsync(1, 2, 3);
        (await Lab.RunAsync(2, "sh", "-c", "iptables -P INPUT ACCEPT; iptables -F INPUT")).Succeeded();

        (await Lab.RunAsync(3, "nft", "flush", "ruleset")).Succeeded();
        var start = Stopwatch.GetTimestamp();
        var task = (await _cluster.Api.WaitRunningAsync("web", 3))[0];
        for (var i = 0; i < 6; i++)
            Assert.That((await Lab.InTaskAsync(task.Pid, "curl", "-sSm4", "http://web/")).Succeeded(), Does.StartWith("web."));
        await Eventually.Get("the rules of host3", () => Lab.Client.AskAsync(Lab.Address(3), Port),
            answer => answer.Contains(" answers ", StringComparison.Ordinal), FirewallTimeout - Stopwatch.GetElapsedTime(start));
        await AnswersAsync(1, 2, 3);
    }

    [Test]
    [Category("Long")]
    public async Task An_overlay_network_may_have_the_addresses_of_the_hosts_own()
    {
        (await _cluster.Manager.SwarmnetAsync(
            "network", "create", "-d", "overlay", "--subnet", $"{Lab.Network}.0/24", "same")).Succeeded();
        await _cluster.CreateWebAsync("same", "--network", "same", "--publish", $"{Port}:80", "--replicas", "2",
            "--constraint", "node.hostname!=host1", "--replicas-max-per-node", "1");
        await _cluster.Api.WaitRunningAsync("same", 2);
        await AnswersAsync(1, 2, 3);
        for (var from = 1; from <= 3; from++)
            Assert.That(await Lab.Host(from).AskAsync(Lab.Address((from % 3) + 1), Port), Does.Contain(" answers "), $"from host{from}");
    }

    /// <summary>Creates a web service whose tasks count as running once their health check passes.</summary>
    private async Task WebAsync(string name, int replicas, params string[] flags)
    {
        string[] port = flags.Contains("--publish-none") ? [] : ["--publish", $"{Port}:80"];
        await _cluster.CreateBusyWebAsync(name, ["--network", "net", "--replicas", $"{replicas}", "--health-interval", "1s",
            "--health-cmd", "wget -q -O /dev/null http://127.0.0.1/ok", .. port, .. flags.Where(flag => flag != "--publish-none")]);
        await _cluster.Api.WaitRunningAsync(name, replicas);
        if (port.Length > 0)
            await AnswersAsync(1, 2, 3);
    }

    private async Task AnswersAsync(params int[] hosts)
    {
        foreach (var host in hosts)
            await Lab.Client.WaitAnswerAsync(Lab.Address(host), Port);
    }

    private SteadyLoad LoadOn(params int[] hosts) => SteadyLoad.Start(Lab.Client, hosts.Select(host => Lab.At(host, Port)));

    private async Task<int> HostOfAsync(TaskReading task)
    {
        var name = (string)(await _cluster.Api.ReadAsync($"/nodes/{task.NodeId}"))["Description"]!["Hostname"]!;
        return int.Parse(name["host".Length..], null);
    }

    /// <summary>Sends a byte periodically until the connection fails, and returns the error.</summary>
    private static async Task<SocketError> EndOfAsync(Socket client)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        try
        {
            while (await timer.WaitForNextTickAsync())
                await client.SendAsync("X"u8.ToArray());
            return SocketError.Success;
        }
        catch (SocketException exception)
        {
            return exception.SocketErrorCode;
        }
    }

    private static async Task<string> GetAsync(Socket client)
    {
        await client.SendAsync("GET /ok HTTP/1.0\r\n\r\n"u8.ToArray());
        using var stream = new StreamReader(new NetworkStream(client));
        return (await stream.ReadToEndAsync()).TrimEnd();
    }

    /// <summary>Each interface in the host's router belongs to a container, and the rules name no others.</summary>
    private async Task NothingLeftOverAsync(int host)
    {
        var space = (await Lab.RunAsync(host, "ip", "netns")).Succeeded().Split('\n')
            .Select(line => line.Split(' ')[0]).Single(name => name.StartsWith("swarmnet", StringComparison.Ordinal));
        await Eventually.Get("a router without anything left over", async () =>
        {
            var links = TaskLink().Matches((await Lab.RunAsync(host, "ip", "-n", space, "-br", "link")).Succeeded());
            var named = TaskLink().Matches((await Lab.RunAsync(host, "ip", "netns", "exec", space, "nft", "list", "ruleset")).Succeeded());
            var containers = await _cluster.ContainersAsync(host);
            return $"{links.Count} interfaces, {containers.Length} containers, unknown in rules: "
                + string.Join(' ', named.Select(name => name.Value).Except(links.Select(link => link.Value)).Distinct());
        }, seen => seen == "1 interfaces, 1 containers, unknown in rules: ");
    }

    [GeneratedRegex(@"\bt[0-9a-f]{12}\b")]
    private static partial Regex TaskLink();
}
