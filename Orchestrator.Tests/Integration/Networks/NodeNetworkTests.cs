using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.NodeAgent.Networks;
using Orchestrator.NodeAgent.Networks.Routing;
using Orchestrator.Tests.Support.Networks;

namespace Orchestrator.Tests.Integration.Networks;

/// <summary>Real packets between hosts that are network namespaces.</summary>
[NonParallelizable]
[Category("Lab"), Category("Component")]
public sealed class NodeNetworkTests
{
    private const string Refused = nameof(SocketError.ConnectionRefused);
    private static readonly PortConfig Web = new() { Target = 80, Published = 8080 };

    [Test]
    public async Task Tasks_reach_each_other_and_clients_reach_published_ports_on_every_host()
    {
        await using var lab = await RouterLab.CreateAsync(hosts: 3);
        lab.AddNetwork(1, RouterLab.Network);
        lab.AddService("web", RouterLab.Network, Web, Web with { Protocol = PortProtocol.Udp });
        lab.AddService("client", RouterLab.Network);
        var client = await lab.StartAsync(1, "client", RouterLab.Network);
        var web = await lab.StartAsync(2, "web", RouterLab.Network);
        var service = lab.Services["web"].Endpoints[0];

        await AssertAnswer(client.Space, web.Address, 80, $"web.12 sees {client.Address}");
        await AssertAnswer(client.Space, web.Address6, 80, $"web.12 sees {client.Address6}");
        await AssertAnswer(client.Space, service.Address, 80, $"web.12 sees {client.Address}");
        await AssertAnswer(client.Space, service.Address6, 80, $"web.12 sees {client.Address6}");
        foreach (var host in lab.Hosts)
        {
            await AssertAnswer(lab.ClientSpace, host.Address, 8080, "web.12 sees 192.0.2.10");
            await AssertAnswer(lab.ClientSpace, host.Address6, 8080, "web.12 sees fd02::10");
            await AssertAnswer(host.Space, "127.0.0.1", 8080, "web.12 sees 169.254.77.1");
            await AssertAnswer(host.Space, "::1", 8080, "web.12 sees fd77::1");
            Assert.That(await AskDatagramAsync(lab.ClientSpace, host.Address, 8080), Is.EqualTo("web.12 sees 192.0.2.10"));
        }
        await AssertAnswer(web.Space, service.Address, 80, "web.12 sees 169.254.77.53");
        await AssertAnswer(client.Space, "10.97.0.3", 8080, $"web.12 sees {client.Address}");
    }

    [Test]
    public async Task A_task_is_in_the_DNS_table_once_its_network_is_prepared()
    {
        await using var lab = await RouterLab.CreateAsync(hosts: 1);
        lab.AddNetwork(1, RouterLab.Network);
        lab.AddService("web", RouterLab.Network);
        await lab.StartAsync(1, "web", RouterLab.Network);
        var host = lab.Hosts[0];
        for (var number = 100; number < 105; number++)
        {
            var joined = new AssignedNetwork { Network = lab.Networks[RouterLab.Network], Address = $"10.0.1.{number}" };
            await host.Network.PrepareAsync(
                new TaskNetworks(new TaskId($"waits{number}"), [joined], null), CancellationToken.None);
            Assert.That(await File.ReadAllTextAsync(host.Settings.DnsTableFile), Does.Contain($"\"{joined.Address}\""));
        }
    }

    [Test]
    [Category("Long")]
    public async Task A_client_may_use_one_port_of_its_own_for_connections_through_several_hosts()
    {
        await using var lab = await RouterLab.CreateAsync(hosts: 3);
        lab.AddNetwork(1, RouterLab.Network);
        lab.AddService("web", RouterLab.Network, Web);
        await lab.StartAsync(1, "web", RouterLab.Network);
        var sockets = lab.Hosts.Select(_ => lab.ClientSpace.Tcp()).ToArray();
        foreach (var (socket, host) in sockets.Zip(lab.Hosts))
        {
            using var limit = new CancellationTokenSource(Eventually.Patience);
            socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.ReuseAddress, true);
            socket.Bind(new IPEndPoint(IPAddress.Parse(RouterLab.Client), 40_000));
            await socket.ConnectAsync(new IPEndPoint(IPAddress.Parse(host.Address), 8080), limit.Token);
        }
        foreach (var socket in sockets)
        {
            Assert.That(await RouterLab.SayAsync(socket), Is.EqualTo($"web.11 sees {RouterLab.Client}"));
            socket.Dispose();
        }
    }

    [Test]
    public async Task Networks_are_isolated_and_internal_ones_reach_nothing_outside()
    {
        await using var lab = await RouterLab.CreateAsync(hosts: 2);
        lab.AddNetwork(1, "one");
        lab.AddNetwork(2, "two");
        lab.AddNetwork(3, "inner", isInternal: true);
        lab.AddNetwork(4, "ingress", isIngress: true);
        foreach (var (service, network) in new[] { ("a", "one"), ("b", "two"), ("i", "inner"), ("x", "ingress") })
            lab.AddService(service, network, Web with { Published = (uint)(8000 + lab.Services.Count) });
        var one = await lab.StartAsync(1, "a", "one");
        var two = await lab.StartAsync(2, "b", "two");
        var inner = await lab.StartAsync(2, "i", "inner");
        var published = await lab.StartAsync(1, "x", "ingress");
        var other = await lab.StartAsync(2, "x", "ingress");
        using var outside = lab.ClientSpace.Make(() =>
        {
            var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            socket.Bind(new IPEndPoint(IPAddress.Any, 7000));
            socket.Listen();
            return socket;
        });

        foreach (var address in new[] { two.Address, two.Address6, lab.Services["b"].Endpoints[0].Address })
            Assert.That(await RouterLab.AskAsync(one.Space, address, 80), Does.Not.Contain("sees"), address);
        foreach (var address in new[] { published.Address, published.Address6 })
            Assert.That(await RouterLab.AskAsync(other.Space, address, 80), Does.Not.Contain("sees"), address);
        await one.Space.Tcp().ConnectAsync(IPAddress.Parse(RouterLab.Client), 7000);
        Assert.That(await RouterLab.AskAsync(inner.Space, RouterLab.Client, 7000), Does.Contain("Unreachable"));
        await AssertAnswer(lab.ClientSpace, "10.97.0.1", 8002, $"i.13 sees {RouterLab.Client}");
        await AssertAnswer(lab.ClientSpace, "fd97::1", 8002, $"i.13 sees {RouterLab.Client6}");
        Assert.That(await RouterLab.AskAsync(inner.Space, RouterLab.Client6, 7000), Does.Match("Unreachable|AccessDenied"));
        await AssertAnswer(lab.ClientSpace, "10.97.0.2", 8000, $"a.11 sees {RouterLab.Client}");
        Assert.That(
            await RouterLab.AskAsync(lab.ClientSpace, "10.97.0.2", 8003), Does.Match(@"^x\.1[45] sees 192\.0\.2\.10$"));
    }

    [Test]
    public async Task Connections_to_a_task_that_is_gone_end_at_once_and_others_take_its_place()
    {
        await using var lab = await RouterLab.CreateAsync(hosts: 3);
        lab.AddNetwork(1, RouterLab.Network);
        lab.AddService("web", RouterLab.Network, Web);
        lab.AddService("client", RouterLab.Network);
        var client = await lab.StartAsync(1, "client", RouterLab.Network);
        var web = await lab.StartAsync(2, "web", RouterLab.Network);
        var service = lab.Services["web"].Endpoints[0];
        using var inside = client.Space.Tcp();
        using var published = lab.ClientSpace.Tcp();
        await inside.ConnectAsync(IPAddress.Parse(service.Address), 80);
        await published.ConnectAsync(IPAddress.Parse(lab.Hosts[2].Address), 8080);
        Assert.That(await RouterLab.SayAsync(inside), Does.StartWith("web.12"));
        Assert.That(await RouterLab.SayAsync(published), Does.StartWith("web.12"));

        web.Row = web.Row with { IsReady = false };
        await lab.TellAsync();
        Assert.That(await RouterLab.AskAsync(client.Space, service.Address, 80), Is.EqualTo(Refused));
        Assert.That(await RouterLab.AskAsync(lab.ClientSpace, "10.97.0.3", 8080), Is.EqualTo(Refused));
        Assert.That(await RouterLab.SayAsync(inside), Does.StartWith("web.12"), "what is established goes on");

        await lab.CutAsync(web);
        await lab.TellAsync();
        Assert.That(await RouterLab.SayAsync(inside), Is.EqualTo(nameof(SocketError.ConnectionReset)));
        Assert.That(await RouterLab.SayAsync(published), Is.EqualTo(nameof(SocketError.ConnectionReset)));
        Assert.That(await RouterLab.AskAsync(client.Space, web.Address, 80), Is.EqualTo(Refused));
        await Eventually.Get("its clients' ports are free again",
            () => lab.FlowsAsync(lab.Hosts[2]), flows => !flows.Contains(web.Address, StringComparison.Ordinal));

        await lab.StartAsync(3, "web", RouterLab.Network);
        await AssertAnswer(client.Space, service.Address, 80, $"web.12 sees {client.Address}");
    }

    [Test]
    public async Task Traffic_continues_while_the_daemon_is_down_and_restarts()
    {
        await using var lab = await RouterLab.CreateAsync(hosts: 2);
        lab.AddNetwork(1, RouterLab.Network);
        lab.AddService("web", RouterLab.Network, Web);
        lab.AddService("client", RouterLab.Network);
        var client = await lab.StartAsync(1, "client", RouterLab.Network);
        await lab.StartAsync(2, "web", RouterLab.Network);
        using var connection = lab.ClientSpace.Tcp();
        await connection.ConnectAsync(IPAddress.Parse("10.97.0.1"), 8080);
        Assert.That(await RouterLab.SayAsync(connection), Is.EqualTo("web.12 sees 192.0.2.10"));

        foreach (var host in lab.Hosts)
            await host.StopAsync();
        Assert.That(await RouterLab.SayAsync(connection), Is.EqualTo("web.12 sees 192.0.2.10"));
        await AssertAnswer(lab.ClientSpace, "10.97.0.1", 8080, "web.12 sees 192.0.2.10");

        foreach (var host in lab.Hosts)
            host.Start();
        await lab.TellAsync();
        Assert.That(await RouterLab.SayAsync(connection), Is.EqualTo("web.12 sees 192.0.2.10"));
        await AssertAnswer(client.Space, lab.Services["web"].Endpoints[0].Address, 80, $"web.12 sees {client.Address}");
        await AssertAnswer(lab.ClientSpace, "10.97.0.1", 8080, "web.12 sees 192.0.2.10");
    }

    [Test]
    public async Task Clients_that_a_host_without_its_daemon_sends_to_a_former_task_get_another_one()
    {
        await using var lab = await RouterLab.CreateAsync(hosts: 2);
        lab.AddNetwork(1, "ingress", isIngress: true);
        lab.AddService("web", "ingress", Web);
        var former = await lab.StartAsync(2, "web", "ingress");
        await lab.StartAsync(2, "web", "ingress");
        await lab.Hosts[0].StopAsync();

        former.Row = former.Row with { IsReady = false };
        await lab.TellAsync(lab.Hosts[1]);
        await AssertOtherAnswers("it is about to stop");
        await lab.EndAsync(former);
        await lab.TellAsync(lab.Hosts[1]);
        await AssertOtherAnswers("it is gone");

        async Task AssertOtherAnswers(string when)
        {
            // The stopped host still sends every second client to the former task.
            foreach (var address in new[] { lab.Hosts[0].Address, lab.Hosts[0].Address, lab.Hosts[0].Address6, lab.Hosts[0].Address6 })
                Assert.That(await RouterLab.AskAsync(lab.ClientSpace, address, 8080), Does.StartWith("web.12 sees"), when);
        }
    }

    [Test]
    public async Task A_restarted_daemon_attaches_a_prepared_task_without_a_manager()
    {
        await using var lab = await RouterLab.CreateAsync(hosts: 1);
        lab.AddNetwork(1, "ingress", isIngress: true);
        lab.AddService("web", "ingress", Web);
        lab.RestartsBeforeJoin = true;
        await lab.StartAsync(1, "web", "ingress");
        Assert.That(await RouterLab.AskAsync(lab.ClientSpace, lab.Hosts[0].Address, 8080), Does.StartWith("web.11"));
    }

    [Test]
    [Category("Long")]
    public async Task A_redirected_connection_outlives_the_task_that_it_was_sent_to([Values] bool restarts)
    {
        await using var lab = await RouterLab.CreateAsync(hosts: 2);
        lab.AddNetwork(1, "ingress", isIngress: true);
        lab.AddService("web", "ingress", Web);
        var former = await lab.StartAsync(2, "web", "ingress");
        var other = await lab.StartAsync(2, "web", "ingress");
        former.Row = former.Row with { IsReady = false };
        await lab.TellAsync(lab.Hosts[1]);

        // The first host still sends one of the two to the former task.
        using Socket one = lab.ClientSpace.Tcp(), two = lab.ClientSpace.Tcp();
        await one.ConnectAsync(IPAddress.Parse(lab.Hosts[0].Address), 8080);
        await two.ConnectAsync(IPAddress.Parse(lab.Hosts[0].Address), 8080);
        await lab.EndAsync(former);
        if (restarts)
            await RouterLab.RestartAsync(lab.Hosts[0], static settings => settings);
        await lab.TellAsync();
        Assert.That(await Task.WhenAll(RouterLab.SayAsync(one), RouterLab.SayAsync(two)), Has.All.StartsWith("web.12"));

        await lab.CutAsync(other);
        await lab.TellAsync(lab.Hosts[0]);
        Assert.That(
            await Task.WhenAll(RouterLab.SayAsync(one), RouterLab.SayAsync(two)),
            Has.All.EqualTo(nameof(SocketError.ConnectionReset)), "the second host is lost");
    }

    [Test]
    [Category("Long")]
    public async Task A_running_task_reaches_a_subnet_that_its_second_network_gains()
    {
        await using var lab = await RouterLab.CreateAsync(hosts: 2);
        lab.AddNetwork(1, "front");
        lab.AddNetwork(2, "back", isInternal: true);
        var old = await lab.StartAsync(1, "old", "front", "back");
        lab.Networks["back"] = lab.Networks["back"] with { ExtraSubnets = ["10.9.0.0/24"] };
        var added = await lab.StartAsync(2, "new", "front", "back");
        await lab.StartAsync(1, "later", "back");

        await AssertAnswer(old.Space, "10.9.0.12", 80, "new.12 sees 10.0.2.11");
        await AssertAnswer(old.Space, "10.9.0.13", 80, "later.13 sees 10.0.2.11");
        await AssertAnswer(added.Space, "10.0.2.11", 80, "old.11 sees 10.9.0.12");
    }

    [Test]
    public async Task Host_mode_ports_reach_the_local_task_on_the_configured_address()
    {
        await using var lab = await RouterLab.CreateAsync(hosts: 2);
        lab.AddNetwork(1, RouterLab.Network);
        lab.AddService("web", RouterLab.Network);
        var one = await lab.StartAsync(1, "web", RouterLab.Network);
        var two = await lab.StartAsync(1, "web", RouterLab.Network);
        var port = new PortConfig { Target = 80, Published = 9000, Mode = PublishMode.Host };
        var host = lab.Hosts[0];
        host.Network.Publish(
        [
            new(one.Row.Id, one.Row.Addresses, [port with { HostIp = "127.0.0.1" }, port with { Published = 9001 }]),
            new(two.Row.Id, two.Row.Addresses, [port with { HostIp = "10.97.0.1" }]),
        ]);
        await lab.TellAsync();
        await AssertAnswer(host.Space, "127.0.0.1", 9000, "web.11 sees 169.254.77.1");
        await AssertAnswer(lab.ClientSpace, "10.97.0.1", 9000, "web.12 sees 192.0.2.10");
        await AssertAnswer(lab.ClientSpace, "10.97.0.1", 9001, "web.11 sees 192.0.2.10");
        await AssertAnswer(lab.ClientSpace, "fd97::1", 9001, "web.11 sees fd02::10");
        Assert.That(await RouterLab.AskAsync(lab.ClientSpace, "fd97::1", 9000), Is.EqualTo(Refused));
        Assert.That(await RouterLab.AskAsync(lab.ClientSpace, "10.97.0.2", 9001), Is.EqualTo(Refused));
    }

    [Test]
    [Category("Long")]
    public async Task Source_affinity_keeps_a_client_on_one_task_through_every_host()
    {
        await using var lab = await RouterLab.CreateAsync(hosts: 2);
        lab.AddNetwork(1, RouterLab.Network);
        lab.AddService("web", RouterLab.Network, Web);
        lab.AddService("client", RouterLab.Network);
        lab.Services["web"] = lab.Services["web"] with { BySource = true };
        var client = await lab.StartAsync(1, "client", RouterLab.Network);
        for (var i = 0; i < 4; i++)
            await lab.StartAsync((i % 2) + 1, "web", RouterLab.Network);
        var service = lab.Services["web"].Endpoints[0];

        await AssertOneTask(client.Space, (service.Address, 80));
        await AssertOneTask(client.Space, (service.Address6, 80));
        await AssertOneTask(lab.ClientSpace, [.. lab.Hosts.Select(host => (host.Address, 8080))]);
        await AssertOneTask(lab.ClientSpace, [.. lab.Hosts.Select(host => (host.Address6, 8080))]);

        static async Task AssertOneTask(Tests.Support.Harness.NetworkSpace from, params (string Address, int Port)[] ways)
        {
            var answers = new List<string>();
            foreach (var (address, port) in ways.Concat(ways).Concat(ways))
                answers.Add(await RouterLab.AskAsync(from, address, port));
            Assert.That(answers, Has.All.EqualTo(answers[0]).And.All.StartsWith("web."));
        }
    }

    [Test]
    [Category("Long")]
    public async Task Ports_of_SCTP_are_published_too()
    {
        await using var lab = await RouterLab.CreateAsync(hosts: 1);
        lab.AddNetwork(1, RouterLab.Network);
        lab.AddService("one", RouterLab.Network, Web with { Protocol = PortProtocol.Sctp });
        lab.AddService("two", RouterLab.Network, Web with { Protocol = PortProtocol.Sctp, Published = 8081 });
        lab.Services["two"] = lab.Services["two"] with { BySource = true };
        var host = lab.Hosts[0];
        var one = await lab.StartAsync(1, "one", RouterLab.Network);
        await lab.StartAsync(1, "two", RouterLab.Network);
        await lab.StartAsync(1, "two", RouterLab.Network);
        var own = new PortConfig { Protocol = PortProtocol.Sctp, Target = 80, Published = 9000, Mode = PublishMode.Host };
        host.Network.Publish([new(one.Row.Id, one.Row.Addresses, [own, own with { HostIp = host.Address }])]);
        await lab.TellAsync();

        // Few kernels support SCTP sockets, so the test checks only the rules.
        var rules = await lab.RunAsync(await lab.RouterOfAsync(host), "nft", "list", "table", "inet", "sn");
        Assert.That(rules, Does.Match(@"chain pub_sctp_8080 \{\s+.*sctp dnat ip to .*10\.0\.1\.11 \. 80")
            .And.Match(@"chain pub_sctp_8081 \{\s+.*sctp dnat ip to jhash ip saddr .*10\.0\.1\.13 \. 80")
            .And.Contain("chain here_sctp_9000_169.254.77.2 "));
        var published = await lab.RunAsync(host.Path, "nft", "list", "table", "inet", "swarmnet");
        Assert.That(published, Does.Contain("sctp . 8080").And.Contain("sctp . 8081").And.Contain($"{host.Address} . sctp . 9000"));
    }

    [Test]
    [Category("Long")]
    public async Task A_late_packet_does_not_reset_a_connection()
    {
        await using var lab = await RouterLab.CreateAsync(hosts: 2);
        lab.AddNetwork(1, RouterLab.Network);
        lab.AddService("web", RouterLab.Network, Web);
        lab.AddService("client", RouterLab.Network);
        var client = await lab.StartAsync(1, "client", RouterLab.Network);
        var web = await lab.StartAsync(2, "web", RouterLab.Network);
        using var published = lab.ClientSpace.Tcp();
        using var inside = client.Space.Tcp();
        await published.ConnectAsync(IPAddress.Parse(lab.Hosts[0].Address), 8080);
        await inside.ConnectAsync(IPAddress.Parse(lab.Services["web"].Endpoints[0].Address), 80);

        await lab.CorruptOneAsync(lab.Fabric, "forward", "tcp dport 8080");
        Assert.That(await RouterLab.SayAsync(published), Is.EqualTo("web.12 sees 192.0.2.10"));
        await lab.CorruptOneAsync($"/proc/{web.Process.Id}/ns/net", "output", "tcp sport 80");
        Assert.That(await RouterLab.SayAsync(inside), Is.EqualTo($"web.12 sees {client.Address}"));
    }

    [Test]
    [Category("Long")]
    public async Task Connections_survive_an_MTU_change_of_the_host()
    {
        await using var lab = await RouterLab.CreateAsync(hosts: 2);
        lab.AddNetwork(1, RouterLab.Network);
        lab.AddService("web", RouterLab.Network);
        lab.AddService("client", RouterLab.Network);
        var client = await lab.StartAsync(1, "client", RouterLab.Network);
        var web = await lab.StartAsync(2, "web", RouterLab.Network);
        using var connection = client.Space.Tcp();
        await connection.ConnectAsync(IPAddress.Parse(web.Address), 80);

        await lab.RunAsync(lab.Hosts[0].Path, "ip", "link", "set", "eth0", "mtu", "1400");
        await RouterLab.RestartAsync(lab.Hosts[0], static settings => settings);
        var applying = lab.TellAsync();
        do
            Assert.That(await RouterLab.SayAsync(connection), Is.EqualTo($"web.12 sees {client.Address}"));
        while (!applying.IsCompleted);
        await applying;
        Assert.That(
            await lab.RunAsync(await lab.RouterOfAsync(lab.Hosts[0]), "ip", "link", "show", "vx0"), Does.Contain("mtu 1350"));
    }

    [Test]
    public async Task Connections_are_unaffected_by_changes_to_other_networks_and_services()
    {
        await using var lab = await RouterLab.CreateAsync(hosts: 2);
        lab.AddNetwork(1, RouterLab.Network);
        lab.AddService("web", RouterLab.Network, Web);
        lab.AddService("client", RouterLab.Network);
        var client = await lab.StartAsync(1, "client", RouterLab.Network);
        var web = await lab.StartAsync(2, "web", RouterLab.Network);
        var service = lab.Services["web"].Endpoints[0].Address;
        using var published = lab.ClientSpace.Tcp();
        using var inside = client.Space.Tcp();
        await published.ConnectAsync(IPAddress.Parse(lab.Hosts[0].Address), 8080);
        await inside.ConnectAsync(IPAddress.Parse(service), 80);

        var changes = ChangeAsync();
        do
        {
            Assert.That(await RouterLab.SayAsync(published), Is.EqualTo("web.12 sees 192.0.2.10"));
            Assert.That(await RouterLab.SayAsync(inside), Is.EqualTo($"web.12 sees {client.Address}"));
            await AssertAnswer(lab.ClientSpace, lab.Hosts[0].Address, 8080, "web.12 sees 192.0.2.10");
            await AssertAnswer(client.Space, service, 80, $"web.12 sees {client.Address}");
        }
        while (!changes.IsCompleted);
        await changes;

        async Task ChangeAsync()
        {
            for (var i = 0; i < 10; i++)
            {
                lab.AddNetwork(i + 2, $"net{i}");
                lab.AddService($"s{i}", $"net{i}", Web with { Published = (uint)(8100 + i) });
                lab.Networks.Remove($"net{i - 1}");
                lab.Services.Remove($"s{i - 1}");
                lab.Hosts[0].Network.Publish(
                    [new(web.Row.Id, web.Row.Addresses, [Web with { Published = (uint)(9000 + i), Mode = PublishMode.Host }])]);
                await lab.TellAsync();
            }
        }
    }

    [Test]
    [Category("Long")]
    public async Task A_host_whose_kernel_has_no_IPv6_carries_networks_without()
    {
        await using var lab = await RouterLab.CreateAsync(hosts: 2);
        lab.AddNetwork(1, RouterLab.Network);
        lab.AddService("web", RouterLab.Network, Web);
        lab.AddService("client", RouterLab.Network);
        var host = lab.Hosts[0];
        await RouterLab.RestartAsync(host, settings => settings with { HasIpv6 = false });
        var web = await lab.StartAsync(1, "web", RouterLab.Network);
        var client = await lab.StartAsync(2, "client", RouterLab.Network);

        await AssertAnswer(client.Space, web.Address, 80, $"web.11 sees {client.Address}");
        await AssertAnswer(lab.ClientSpace, host.Address, 8080, "web.11 sees 192.0.2.10");
        var router = await lab.RouterOfAsync(host);
        Assert.That(await lab.RunAsync(router, "ip", "-6", "-o", "addr", "show", "scope", "global"), Is.Empty);
        Assert.That(await lab.RunAsync(router, "ip", "-6", "neigh", "show", "nud", "permanent"), Is.Empty);
    }

    [Test]
    public async Task An_unwritable_disk_fails_new_tasks_but_does_not_affect_running_ones()
    {
        await using var lab = await RouterLab.CreateAsync(hosts: 1);
        lab.AddNetwork(1, RouterLab.Network);
        lab.AddService("web", RouterLab.Network, Web);
        var host = lab.Hosts[0];
        await lab.StartAsync(1, "web", RouterLab.Network);
        var disk = Path.Combine(host.Settings.DataDirectory, "network");
        Directory.Delete(disk, recursive: true);
        await File.WriteAllTextAsync(disk, "");

        lab.AddService("more", RouterLab.Network, Web with { Published = 8081 });
        await lab.TellAsync();
        Assert.That(() => lab.StartAsync(1, "more", RouterLab.Network), Throws.InstanceOf<NetworkException>());
        await AssertAnswer(lab.ClientSpace, host.Address, 8080, "web.11 sees 192.0.2.10");
        File.Delete(disk);
    }

    [Test]
    [Category("Long")]
    public async Task A_firewall_that_iptables_cannot_read_is_left_to_its_owner()
    {
        await using var lab = await RouterLab.CreateAsync(hosts: 1);
        lab.AddNetwork(1, RouterLab.Network);
        lab.AddService("web", RouterLab.Network, Web);
        var host = lab.Hosts[0];
        await lab.RunAsync(host.Path, "nft",
            "add table ip filter; add chain ip filter FORWARD { type filter hook forward priority 0; }; "
            + "add rule ip filter FORWARD numgen inc mod 7 == 6 fib daddr type local drop");
        await lab.StartAsync(1, "web", RouterLab.Network);
        await AssertAnswer(lab.ClientSpace, host.Address, 8080, "web.11 sees 192.0.2.10");
    }

    [Test]
    public async Task A_helper_that_dies_is_soon_replaced()
    {
        await using var lab = await RouterLab.CreateAsync(hosts: 1);
        lab.AddNetwork(1, RouterLab.Network);
        lab.AddService("web", RouterLab.Network);
        var host = lab.Hosts[0];
        await RouterLab.RestartAsync(host, settings => settings with { CheckInterval = TimeSpan.FromHours(1) });
        await lab.StartAsync(1, "web", RouterLab.Network);
        var helper = Tests.Support.Harness.Programs.With($"network-helper {host.Settings.DataDirectory}").Single();
        Tests.Support.Harness.Programs.Kill(helper);
        await Eventually.True("another helper", () =>
            Tests.Support.Harness.Programs.With($"network-helper {host.Settings.DataDirectory}") is [var next] && next != helper);
    }

    [Test]
    [Category("Long")]
    public async Task A_helper_that_does_not_start_keeps_no_change_waiting()
    {
        await using var lab = await RouterLab.CreateAsync(hosts: 1);
        lab.AddNetwork(1, RouterLab.Network);
        lab.AddService("web", RouterLab.Network, Web);
        var binary = lab.Hosts[0].Settings.Binary;
        var script = await File.ReadAllTextAsync(binary);
        await File.WriteAllTextAsync(binary, script.Replace("exec", "while [ ! -e \"$0.go\" ]; do sleep 0.1; done; exec"));

        await lab.TellAsync();
        await lab.TellAsync();

        await File.WriteAllTextAsync($"{binary}.go", "");
        await lab.StartAsync(1, "web", RouterLab.Network);
        await AssertAnswer(lab.ClientSpace, lab.Hosts[0].Address, 8080, "web.11 sees 192.0.2.10");
    }

    [Test]
    public async Task The_rules_of_an_unused_network_are_removed()
    {
        await using var lab = await RouterLab.CreateAsync(hosts: 1);
        lab.AddNetwork(1, RouterLab.Network);
        lab.AddNetwork(2, "short");
        lab.AddService("web", RouterLab.Network);
        lab.AddService("brief", "short");
        var host = lab.Hosts[0];
        await RouterLab.RestartAsync(host, settings => settings with { CheckInterval = TimeSpan.FromMilliseconds(200) });
        await lab.StartAsync(1, "web", RouterLab.Network);
        var brief = await lab.StartAsync(1, "brief", "short");
        Assert.That(await ChainsAsync(), Does.Contain("chain net_1 ").And.Contain("chain net_2 "));

        lab.Services.Remove("brief");
        lab.Networks.Remove("short");
        await lab.EndAsync(brief);
        await lab.TellAsync();

        await Eventually.Get("the chain is gone", ChainsAsync, chains => !chains.Contains("chain net_2 "));
        Assert.That(await ChainsAsync(), Does.Contain("chain net_1 "));

        async Task<string> ChainsAsync() =>
            await lab.RunAsync(await lab.RouterOfAsync(host), "nft", "list", "chains", "inet");
    }

    [Test]
    public async Task A_port_bound_by_another_program_is_published_only_after_its_release()
    {
        await using var lab = await RouterLab.CreateAsync(hosts: 2);
        lab.AddNetwork(1, RouterLab.Network);
        lab.AddService("web", RouterLab.Network, Web);
        var host = lab.Hosts[0];
        var program = Serve(host.Space, 8080);
        await lab.StartAsync(2, "web", RouterLab.Network);

        Assert.That(host.Network.Description.PortConflicts, Has.One.Match($@"^tcp/8080 .+ \({Environment.ProcessId}\)$"));
        using (var asked = lab.ClientSpace.Tcp())
            await asked.ConnectAsync(IPAddress.Parse(host.Address), 8080);
        await AssertAnswer(lab.ClientSpace, lab.Hosts[1].Address, 8080, "web.11 sees 192.0.2.10");

        program.Dispose();
        await lab.TellAsync();
        Assert.That(host.Network.Description.PortConflicts, Is.Empty);
        await AssertAnswer(lab.ClientSpace, host.Address, 8080, "web.11 sees 192.0.2.10");
        Assert.That(() => Serve(host.Space, 8080), Throws.Exception, "who wants it later is told");
    }

    [Test]
    public async Task Host_networking_is_set_up_lazily_and_removed_completely()
    {
        await using var lab = await RouterLab.CreateAsync(hosts: 1);
        var host = lab.Hosts[0];
        var before = await PictureAsync(lab, host);
        await lab.TellAsync();
        Assert.That(await PictureAsync(lab, host), Is.EqualTo(before));

        lab.AddNetwork(1, RouterLab.Network);
        lab.AddService("web", RouterLab.Network, Web);
        var web = await lab.StartAsync(1, "web", RouterLab.Network);
        Assert.That(await PictureAsync(lab, host), Does.Contain("sn0"));

        await lab.EndAsync(web);
        await host.Network.RemoveAsync(CancellationToken.None);
        Assert.That(await PictureAsync(lab, host), Is.EqualTo(before));
        Assert.That(Directory.Exists(Path.Combine(host.Settings.DataDirectory, "network")), Is.False);
        Assert.That(File.Exists(host.Settings.DnsTableFile), Is.False);
    }

    [Test]
    public async Task Traffic_is_encrypted_between_WireGuard_hosts_and_unencrypted_to_others()
    {
        const string program = "/usr/bin/wireguard-go";
        if (!File.Exists(program) || Tests.Support.Harness.Programs.Find("wg") is null)
            Assert.Ignore("needs wireguard-go and wireguard-tools");
        await using var lab = await RouterLab.CreateAsync(hosts: 3);
        lab.AddNetwork(1, RouterLab.Network);
        lab.AddService("web", RouterLab.Network, Web);
        foreach (var host in lab.Hosts.Take(2))
        {
            await RouterLab.RestartAsync(host, settings => settings with
            {
                WireGuardProgram = program,
                TunnelDevice = $"sn1x{host.Number}p{Environment.ProcessId % 100000}", // it serves a socket of that name
            });
            await Eventually.True("a key", () => host.Network.Description.PublicKey.Length > 0);
        }
        await lab.RunAsync(lab.Fabric, "sh", "-c", """
            nft -f - <<X
            table bridge seen {
              chain passed { type filter hook forward priority 0;
                udp dport 4789 counter
                udp dport 4790 counter
              }
            }
            X
            """);
        var one = await lab.StartAsync(1, "web", RouterLab.Network);
        var two = await lab.StartAsync(2, "web", RouterLab.Network);
        await AssertAnswer(one.Space, two.Address, 80, $"web.12 sees {one.Address}");
        await AssertAnswer(one.Space, two.Address6, 80, $"web.12 sees {one.Address6}");
        var seen = await lab.RunAsync(lab.Fabric, "nft", "list", "table", "bridge", "seen");
        Assert.That(seen, Does.Match(@"dport 4789 counter packets [1-9]").And.Match(@"dport 4790 counter packets 0 "));

        var three = await lab.StartAsync(3, "web", RouterLab.Network);
        await AssertAnswer(one.Space, three.Address, 80, $"web.13 sees {one.Address}");
        await AssertAnswer(three.Space, two.Address, 80, $"web.12 sees {three.Address}");

        // Decapsulated tunnel packets pass through the INPUT chain again.
        await lab.RunAsync(lab.Hosts[1].Path, "sh", "-c", "iptables -A INPUT -p udp --dport 4789 -j ACCEPT; iptables -P INPUT DROP");
        await RouterLab.RestartAsync(lab.Hosts[1], static settings => settings);
        await lab.TellAsync();
        await Eventually.Get(
            "let in", () => RouterLab.AskAsync(one.Space, two.Address, 80), answer => answer == $"web.12 sees {one.Address}");
    }

    [Test]
    [Category("Long")]
    public async Task An_interface_that_is_set_down_is_repaired([Values("sn0", "up0", "vx0")] string device, [Values] bool isSetUp)
    {
        await using var lab = await RouterLab.CreateAsync(hosts: 2);
        lab.AddNetwork(1, RouterLab.Network);
        lab.AddService("web", RouterLab.Network, Web);
        var host = lab.Hosts[0];
        await RouterLab.RestartAsync(host, settings => settings with { CheckInterval = TimeSpan.FromMilliseconds(200) });
        await lab.StartAsync(2, "web", RouterLab.Network);
        await AssertAnswer(lab.ClientSpace, host.Address, 8080, "web.11 sees 192.0.2.10");

        await lab.RunAsync(device == "sn0" ? host.Path : await lab.RouterOfAsync(host), "sh", "-c",
            $"printf 'link set {device} %s\\n' down {(isSetUp ? "up" : "")} | ip -batch -");

        foreach (var (client, address) in new[] { (lab.ClientSpace, host.Address), (lab.ClientSpace, host.Address6), (host.Space, "::1") })
            await Eventually.Get(
                $"published on {address}", () => RouterLab.AskAsync(client, address, 8080),
                answer => answer.StartsWith("web.11", StringComparison.Ordinal));
    }

    [Test]
    [Category("Long")]
    public async Task The_periodic_check_notices_that_an_interface_of_the_router_was_down([Values("up0", "vx0")] string device)
    {
        await using var lab = await RouterLab.CreateAsync(hosts: 1);
        lab.AddNetwork(1, RouterLab.Network);
        lab.AddService("web", RouterLab.Network, Web);
        await lab.StartAsync(1, "web", RouterLab.Network);
        var host = lab.Hosts[0];
        var router = new Router(
            new(TimeProvider.System), host.Settings, new("", await lab.RouterOfAsync(host)), NullLogger.Instance);
        await host.StopAsync();
        Assert.That(router.IsIntact());

        await lab.RunAsync(router.Netns, "sh", "-c", $"ip link set {device} down && ip link set {device} up");
        Assert.That(router.IsIntact(), Is.False);
    }

    [Test]
    public async Task Externally_removed_rules_and_settings_are_restored()
    {
        await using var lab = await RouterLab.CreateAsync(hosts: 1);
        lab.AddNetwork(1, RouterLab.Network);
        lab.AddService("web", RouterLab.Network, Web);
        var host = lab.Hosts[0];
        await RouterLab.RestartAsync(host, settings => settings with { CheckInterval = TimeSpan.FromSeconds(1) });
        await lab.StartAsync(1, "web", RouterLab.Network);
        await AssertAnswer(lab.ClientSpace, host.Address, 8080, "web.11 sees 192.0.2.10");

        await lab.RunAsync(host.Path, "nft", "flush", "ruleset");
        await lab.RunAsync(host.Path, "sh", "-c", "echo 0 >/proc/sys/net/ipv4/ip_forward");
        await Eventually.Get(
            "published again", () => RouterLab.AskAsync(lab.ClientSpace, host.Address, 8080),
            answer => answer == "web.11 sees 192.0.2.10");

        foreach (var program in new[] { "iptables", "ip6tables" })
            await lab.RunAsync(host.Path, program, "-P", "FORWARD", "DROP");
        await Eventually.Get(
            "published though forwarding is forbidden", () => RouterLab.AskAsync(lab.ClientSpace, host.Address6, 8080),
            answer => answer == "web.11 sees fd02::10");
    }

    [Test]
    public async Task A_client_over_UDP_moves_on_when_its_task_leaves()
    {
        await using var lab = await RouterLab.CreateAsync(hosts: 2);
        lab.AddNetwork(1, RouterLab.Network);
        lab.AddService("web", RouterLab.Network, Web with { Protocol = PortProtocol.Udp });
        var first = await lab.StartAsync(1, "web", RouterLab.Network);
        using var client = lab.ClientSpace.Udp();
        await client.ConnectAsync(IPAddress.Parse(lab.Hosts[1].Address), 8080);
        Assert.That(await RouterLab.SayAsync(client), Is.EqualTo("web.11 sees 192.0.2.10"));

        await lab.StartAsync(2, "web", RouterLab.Network);
        Assert.That(await RouterLab.SayAsync(client), Is.EqualTo("web.11 sees 192.0.2.10"), "it keeps its task");
        first.Row = first.Row with { IsReady = false };
        await lab.TellAsync();
        Assert.That(await RouterLab.SayAsync(client), Is.EqualTo("web.12 sees 192.0.2.10"));
    }

    [Test]
    public async Task Another_daemon_of_the_same_host_is_refused_until_the_first_one_is_gone()
    {
        await using var lab = await RouterLab.CreateAsync(hosts: 1);
        lab.AddNetwork(1, RouterLab.Network);
        lab.AddService("web", RouterLab.Network, Web);
        await lab.StartAsync(1, "web", RouterLab.Network);
        var host = lab.Hosts[0];
        using var other = new LabHost(1, host.Path);
        other.Start();
        other.Network.Receive(lab.SetFor(host));
        await Eventually.True("a refusal", () => other.Network.Description.Error.Contains(host.Settings.DataDirectory));
        await other.Network.RemoveAsync(CancellationToken.None);
        await AssertAnswer(lab.ClientSpace, host.Address, 8080, "web.11 sees 192.0.2.10");
        await other.StopAsync();
        Directory.Delete(other.Settings.DataDirectory, recursive: true);
    }

    [Test]
    public async Task A_host_that_starts_without_managers_applies_its_saved_view()
    {
        await using var lab = await RouterLab.CreateAsync(hosts: 2);
        lab.AddNetwork(1, RouterLab.Network);
        lab.AddService("web", RouterLab.Network, Web);
        await lab.StartAsync(2, "web", RouterLab.Network);
        var host = lab.Hosts[0];
        await Eventually.True("a saved view", () => File.Exists(Path.Combine(host.Settings.DataDirectory, "network", "view")));
        await host.StopAsync();
        await lab.LoseKernelStateAsync(host);
        Assert.That(await RouterLab.AskAsync(lab.ClientSpace, host.Address, 8080), Is.EqualTo(Refused));

        host.Start();
        await Eventually.Get(
            "published again", () => RouterLab.AskAsync(lab.ClientSpace, host.Address, 8080),
            answer => answer == "web.11 sees 192.0.2.10");
        Assert.That(host.Network.Applied, Is.Zero, "no manager has said anything");
    }

    [Test]
    [Category("Long")]
    public async Task A_daemon_that_restarted_without_managers_repairs_from_the_saved_view([Values] bool flushesRules)
    {
        await using var lab = await RouterLab.CreateAsync(hosts: 2);
        lab.AddNetwork(1, RouterLab.Network);
        lab.AddService("web", RouterLab.Network, Web);
        await lab.StartAsync(2, "web", RouterLab.Network);
        var host = lab.Hosts[0];
        await Eventually.True("a saved view", () => new ViewFile(host.Settings).Load() is { Tasks.Count: > 0 });
        await RouterLab.RestartAsync(host, settings => settings with { CheckInterval = TimeSpan.FromSeconds(1) });

        if (flushesRules)
            await lab.RunAsync(host.Path, "nft", "flush", "ruleset");
        else
            await lab.RunAsync(await lab.RouterOfAsync(host), "ip", "link", "set", "vx0", "down");
        await Eventually.Get(
            "published again", () => RouterLab.AskAsync(lab.ClientSpace, host.Address, 8080),
            answer => answer == "web.11 sees 192.0.2.10");
    }

    [Test]
    [Category("Long")]
    public async Task The_connectivity_check_detects_low_MTU_blocked_ports_and_missing_rules()
    {
        await using var lab = await RouterLab.CreateAsync(hosts: 3);
        lab.AddNetwork(1, RouterLab.Network);
        lab.AddService("web", RouterLab.Network, Web);
        await lab.StartAsync(1, "web", RouterLab.Network);
        await lab.StartAsync(2, "web", RouterLab.Network);
        var (one, two, three) = (lab.Hosts[0], lab.Hosts[1], lab.Hosts[2]);
        Assert.That(await WaysOf(one), Is.EqualTo(new[] { new PeerPath(two.Address, 1450, true) }));
        Assert.That(await WaysOf(three), Is.EquivalentTo(new[]
        {
            new PeerPath(one.Address, 1450, true), new PeerPath(two.Address, 1450, true),
        }));

        await lab.RunAsync(lab.Fabric, "ip", "link", "set", "v2", "mtu", "1400");
        Assert.That((await WaysOf(one)).Single().MaxPacketSize, Is.InRange(1340, 1354), "a bridge lets through a tag of 4 bytes more");
        await lab.RunAsync(lab.Fabric, "ip", "link", "set", "v2", "mtu", "1500");

        await lab.RunAsync(two.Path, "iptables", "-A", "INPUT", "-p", "udp", "--dport", "4789", "-j", "DROP");
        Assert.That(await WaysOf(one), Is.EqualTo(new[] { new PeerPath(two.Address, 0, false) }), "it is closed there");
        Assert.That(await WaysOf(two), Is.EqualTo(new[] { new PeerPath(one.Address, 0, true) }), "it is closed here");

        Assert.That((await one.Network.DiagnoseAsync(CancellationToken.None))!.LacksRules, Is.False);
        await lab.RunAsync(one.Path, "nft", "flush", "ruleset");
        Assert.That((await one.Network.DiagnoseAsync(CancellationToken.None))!.LacksRules, Is.True);

        static async Task<PeerPath[]> WaysOf(LabHost host) =>
            [.. (await host.Network.DiagnoseAsync(CancellationToken.None))!.PeerPaths];
    }

    private static async Task<string> PictureAsync(RouterLab lab, LabHost host) =>
        await lab.RunAsync(host.Path, "sh", "-c", "ip -br link | cut -d' ' -f1; ip route; ip -6 route; ip rule; nft list ruleset");

    private static Socket Serve(Tests.Support.Harness.NetworkSpace space, int port) => space.Make(() =>
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            socket.Bind(new IPEndPoint(IPAddress.Any, port));
            socket.Listen();
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    });

    private static async Task AssertAnswer(Tests.Support.Harness.NetworkSpace from, string address, int port, string expected) =>
        Assert.That(await RouterLab.AskAsync(from, address, port), Is.EqualTo(expected), $"{address} port {port}");

    private static async Task<string> AskDatagramAsync(Tests.Support.Harness.NetworkSpace from, string address, int port)
    {
        using var socket = from.Udp();
        await socket.ConnectAsync(IPAddress.Parse(address), port);
        return await RouterLab.SayAsync(socket);
    }
}
