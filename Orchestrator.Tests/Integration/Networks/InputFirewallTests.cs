using System.Net;
using System.Net.Sockets;
using Orchestrator.NodeAgent.Networks;
using Orchestrator.Tests.Support.Networks;

namespace Orchestrator.Tests.Integration.Networks;

/// <summary>Published ports behind a host's input rules, with real packets. The rules reject, so no test waits.</summary>
[NonParallelizable]
[Category("Lab"), Category("Component")]
public sealed class InputFirewallTests
{
    private const string Refused = nameof(SocketError.ConnectionRefused);
    private static readonly string[] Answers = ["web.11 sees 192.0.2.10", "web.11 sees fd02::10"];
    private static readonly PortConfig Web = new() { Target = 80, Published = 8080 };

    private RouterLab _lab = null!;
    private LabTask _web = null!;

    private LabHost Host => _lab.Hosts[0];

    [SetUp]
    public async Task UpAsync()
    {
        _lab = await RouterLab.CreateAsync(hosts: 2);
        _lab.AddNetwork(1, RouterLab.Network);
        _lab.AddService("web", RouterLab.Network, Web, Web with { Protocol = PortProtocol.Udp });
        await OnHostAsync("cd /proc/sys/net; echo 1 >ipv4/conf/all/rp_filter; echo 0 | tee ipv4/icmp_ratelimit ipv6/icmp/ratelimit");
        await IptablesAsync("-A INPUT -i lo -j ACCEPT", "-A INPUT -m conntrack --ctstate ESTABLISHED -j ACCEPT",
            "-A INPUT -p tcp -j REJECT --reject-with tcp-reset", "-A INPUT -p udp -j REJECT");
        _web = await _lab.StartAsync(1, "web", RouterLab.Network);
    }

    [TearDown]
    public async Task DownAsync()
    {
        if (_lab is not null)
            await _lab.DisposeAsync();
    }

    [Test]
    public async Task Input_rules_decide_about_outside_clients_in_both_modes_protocols_and_families()
    {
        Host.Network.Publish([new(_web.Row.Id, _web.Row.Addresses, [Web with { Published = 9000, Mode = PublishMode.Host }])]);
        await _lab.TellAsync();
        Assert.That(await AskAsync(8080), Has.All.EqualTo(Refused));
        Assert.That(await AskAsync(9000), Has.All.EqualTo(Refused));
        Assert.That(await SendAsync(8080), Has.All.EqualTo(Refused));
        Assert.That(await RouterLab.AskAsync(_web.Space, Host.Address, 8080), Does.StartWith("web.11"));
        Assert.That(await RouterLab.AskAsync(_web.Space, Host.Address, 9000), Does.StartWith("web.11"));
        Assert.That(await RouterLab.AskAsync(Host.Space, Host.Address, 8080), Does.StartWith("web.11"));
        Assert.That(await RouterLab.AskAsync(_lab.Hosts[1].Space, Host.Address, 9000), Does.StartWith("web.11"), "as from another node's task");

        await Host.StopAsync(); // the kernel needs no daemon
        await IptablesAsync("-I INPUT -i eth0 -p tcp -m multiport --dports 8080,9000 -j ACCEPT", "-I INPUT -p udp --dport 8080 -j ACCEPT");
        Assert.That(await AskAsync(8080), Is.EqualTo(Answers));
        Assert.That(await AskAsync(9000), Is.EqualTo(Answers));
        Assert.That(await SendAsync(8080), Is.EqualTo(Answers));

        await OnHostAsync($"nft 'table inet own {{ chain in {{ type filter hook input priority 500; ip saddr {RouterLab.Client} reject; }}; }}'");
        Assert.That(await AskAsync(8080), Is.EqualTo([Refused, Answers[1]]));
        await IptablesAsync("-I FORWARD -i eth0 -p udp -j REJECT");
        Assert.That(await SendAsync(8080), Has.All.EqualTo(Refused), "forward rules see the real interface");

        Host.Start();
        await Host.Network.RemoveAsync(CancellationToken.None);
        Assert.That(await OnHostAsync("nft list tables; tc qdisc show dev lo"), Does.Not.Contain("swarmnet_input").And.Not.Contain("clsact"));
    }

    [Test]
    public async Task An_explicit_forward_rule_opens_a_port_and_the_node_reports_that()
    {
        await Eventually.True("the port is reported as closed", IsReportedClosed);
        await IptablesAsync("-I FORWARD -j ACCEPT", "-I FORWARD -i eth0 -p tcp --dport 8080 -j ACCEPT");
        await Eventually.True("the port is reported as open", () => !IsReportedClosed());
        await _lab.TellAsync();
        Assert.That(await AskAsync(8080), Is.EqualTo(Answers));
        Assert.That(await SendAsync(8080), Has.All.EqualTo(Refused));

        bool IsReportedClosed() =>
            Host.Network.Description.InputFilters.Any(filter => !filter.ClosedAmong(PortSet.Of(Web)).IsEmpty);
    }

    [Test]
    public async Task The_clusters_open_ports_bypass_the_rules_and_all_do_until_they_are_recorded()
    {
        _lab.OpenPorts = null;
        await _lab.TellAsync();
        Assert.That(await SendAsync(8080), Is.EqualTo(Answers));
        _lab.OpenPorts = "8080/tcp";
        await _lab.TellAsync();
        Assert.That(await AskAsync(8080), Is.EqualTo(Answers));
        Assert.That(await SendAsync(8080), Has.All.EqualTo(Refused));

        // Such a chain has always closed IPv6 ports.
        await OnHostAsync("ip6tables -A INPUT -p ipv6-icmp -j ACCEPT; ip6tables -P INPUT DROP");
        await RouterLab.RestartAsync(Host, static settings => settings);
        await _lab.TellAsync();
        Assert.That(await AskAsync(8080), Is.EqualTo([Answers[0], Refused]));
    }

    [Test]
    public async Task A_port_that_the_engine_translates_obeys_the_rules()
    {
        await OnHostAsync("iptables -t nat -A PREROUTING -p tcp --dport 9000 -j DNAT --to 169.254.77.2:8080");
        Assert.That((await AskAsync(9000))[0], Is.EqualTo(Answers[0]), "another program's port");
        Host.Network.Publish([new(new TaskId("engine"), [], [Web with { Published = 9000, Mode = PublishMode.Host }])]);
        await Host.Network.WaitForPortRulesAsync(new TaskId("engine"), CancellationToken.None);
        Assert.That((await AskAsync(9000))[0], Is.EqualTo(Refused));
        await IptablesAsync("-I INPUT -p tcp --dport 9000 -j ACCEPT");
        Assert.That((await AskAsync(9000))[0], Is.EqualTo(Answers[0]));
    }

    [TestCase(true, ExpectedResult = false)]
    [TestCase(false, ExpectedResult = true)] // as after a restart of the daemon
    public async Task<bool> A_connection_survives_new_rules_unless_the_engine_has_just_chosen_its_port(bool isNew)
    {
        await OnHostAsync("iptables -t nat -A PREROUTING -p tcp --dport 9000 -j DNAT --to 169.254.77.2:8080");
        var task = new PublishedTask(new TaskId("engine"), [], []);
        Host.Network.Publish(isNew ? [task] : []);
        await _lab.TellAsync();
        using var client = _lab.ClientSpace.Make(() => new Socket(SocketType.Stream, ProtocolType.Tcp));
        await client.ConnectAsync(IPAddress.Parse(Host.Address), 9000);
        Assert.That(await RouterLab.SayAsync(client), Is.EqualTo(Answers[0]));
        Host.Network.Publish([task with { Ports = [Web with { Published = 9000, Mode = PublishMode.Host }] }]);
        await _lab.TellAsync();
        return await RouterLab.SayAsync(client) == Answers[0];
    }

    [Test]
    [Category("Long")]
    public async Task Clients_arrive_on_an_interface_that_appears_later([Values] bool failsMaintenance)
    {
        if (failsMaintenance)
        {
            await File.WriteAllTextAsync(Host.Settings.Binary, "#!/bin/sh\nexit 1\n");
            await Eventually.True("the failure", () => Host.Network.Description.Error.Contains("network helper"));
        }
        await IptablesAsync("-I INPUT -i br0 -j ACCEPT");
        await OnHostAsync($"""
            ip link add br0 up address $(ip -br link show eth0 | grep -o '..:..:..:..:..:..') type bridge
            ip addr flush dev eth0; ip link set eth0 master br0
            ip addr add {Host.Address}/24 dev br0; ip route add default via 10.97.0.254
            """);
        await Eventually.Get(
            "an answer", () => RouterLab.AskAsync(_lab.ClientSpace, Host.Address, 8080), answer => answer == Answers[0]);
    }

    private Task<string[]> AskAsync(int port) =>
        Task.WhenAll(new[] { Host.Address, Host.Address6 }.Select(address => RouterLab.AskAsync(_lab.ClientSpace, address, port)));

    private Task<string[]> SendAsync(int port) => Task.WhenAll(new[] { Host.Address, Host.Address6 }.Select(async address =>
    {
        using var client = _lab.ClientSpace.Make(() => new Socket(SocketType.Dgram, ProtocolType.Udp));
        await client.ConnectAsync(IPAddress.Parse(address), port);
        return await RouterLab.SayAsync(client);
    }));

    private Task<string> IptablesAsync(params string[] commands) =>
        OnHostAsync(string.Concat(commands.Select(command => $"iptables {command}\nip6tables {command}\n")));

    private Task<string> OnHostAsync(string script) => _lab.RunAsync(Host.Path, "sh", "-ec", script);
}
