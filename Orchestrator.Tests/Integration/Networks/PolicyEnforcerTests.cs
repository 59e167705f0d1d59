using System.Net;
using System.Net.Sockets;
using Orchestrator.NodeAgent.Networks;
using Orchestrator.Tests.Support.Networks;

namespace Orchestrator.Tests.Integration.Networks;

/// <summary>Allow-lists and bandwidth limits with real packets between hosts that are network namespaces.</summary>
[NonParallelizable]
[Category("Lab"), Category("Component")]
public sealed class PolicyEnforcerTests
{
    private const string Refused = nameof(SocketError.ConnectionRefused);
    private const string Reset = nameof(SocketError.ConnectionReset);
    private const long Mbit = 1_000_000;

    [Test]
    public async Task Only_listed_callers_reach_a_task_by_any_of_its_addresses()
    {
        await using var lab = await CreateAsync(hosts: 2);
        SetPolicy(lab, "db", Allow(("db", 0), ("web", 80), ("other", 81)));
        var db = await lab.StartAsync(1, "db", "one", "two");
        var vip = lab.Services["db"].Endpoints[0];
        string[] addresses = [vip.Address, vip.Address6, .. db.Row.Addresses.SelectMany(own => new[] { own.Address, own.Address6 })];
        foreach (var host in lab.Hosts)
        {
            var web = await lab.StartAsync(host.Number, "web", "one", "two");
            var other = await lab.StartAsync(host.Number, "other", "one", "two");
            foreach (var address in addresses)
            {
                Assert.That(await RouterLab.AskAsync(web.Space, address, 80), Does.StartWith("db.11 sees"), address);
                Assert.That(await RouterLab.AskAsync(other.Space, address, 80), Is.EqualTo(Refused), address);
                Assert.That(await AskUdpAsync(other.Space, address), Is.EqualTo(Refused), address);
            }
            Assert.That(await AskUdpAsync(web.Space, vip.Address6), Does.StartWith("db.11 sees"));
            Assert.That(await RouterLab.AskAsync(db.Space, other.Address, 80), Does.StartWith("other."), "its own calls");
            Assert.That(await RouterLab.AskAsync(lab.ClientSpace, host.Address, 8080), Does.StartWith("db.11 sees"));
            Assert.That(await RouterLab.AskAsync(other.Space, host.Address, 8080), Is.EqualTo(Refused), "a node's address");
            Assert.That(await RouterLab.AskAsync(web.Space, host.Address, 8080), Does.StartWith("db.11 sees"));
            Assert.That(await RouterLab.AskAsync(other.Space, host.Address6, 8080), Does.StartWith("db.11 sees"),
                "through another address of the host, a task is an external client");
        }
        Assert.That(await RouterLab.AskAsync(db.Space, vip.Address, 80), Does.StartWith("db.11 sees"), "hairpin");
        var attached = await lab.StartAsync(1, service: "", "one");
        Assert.That(await RouterLab.AskAsync(attached.Space, db.Address, 80), Is.EqualTo(Refused), "an attached container");

        SetPolicy(lab, "db", Allow() with { OpenPorts = [80] });
        await lab.TellAsync(lab.Hosts[0]);
        Assert.That(await RouterLab.AskAsync(attached.Space, db.Address, 80), Does.StartWith("db.11 sees"), "an open port");
        SetPolicy(lab, "db", Allow(("web", 80)) with { OpenPorts = [81] });
        await lab.TellAsync(lab.Hosts[0]);
        Assert.That(await RouterLab.AskAsync(attached.Space, db.Address, 80), Is.EqualTo(Refused), "another open port");

        var early = await lab.StartAsync(2, "web", "one");
        var listed = early.Row;
        early.Row = listed with { Addresses = [] };
        await lab.TellAsync(lab.Hosts[0]);
        using var socket = early.Space.Tcp();
        using var patience = new CancellationTokenSource(Eventually.Patience);
        var connecting = socket.ConnectAsync(IPAddress.Parse(db.Address), 80, patience.Token).AsTask();
        early.Row = listed;
        await lab.TellAsync(lab.Hosts[0]);
        await connecting;
        Assert.That(await RouterLab.SayAsync(socket), Does.StartWith("db.11 sees"), "a caller that its callee's node learns of late");
    }

    [Test]
    public async Task A_changed_list_resets_only_the_connections_that_it_no_longer_allows()
    {
        await using var lab = await CreateAsync(hosts: 2);
        SetPolicy(lab, "web", Allow());
        var db = await lab.StartAsync(1, "db", "one");
        var web = await lab.StartAsync(1, "web", "one");
        var other = await lab.StartAsync(2, "other", "one");
        using Socket kept = web.Space.Tcp(), ended = other.Space.Tcp(), stream = other.Space.Tcp(), listener = db.Space.Tcp();
        await kept.ConnectAsync(IPAddress.Parse(db.Address), 80);
        await ended.ConnectAsync(IPAddress.Parse(lab.Services["db"].Endpoints[0].Address), 80);
        listener.Bind(new IPEndPoint(IPAddress.Parse(db.Address), 0));
        listener.Listen();
        await stream.ConnectAsync(listener.LocalEndPoint!);
        using var pushing = await listener.AcceptAsync();

        SetPolicy(lab, "db", Allow(("web", 0)));
        await lab.TellAsync();
        Assert.That(await RouterLab.SayAsync(ended), Is.EqualTo(Reset));
        Assert.That(await RouterLab.SayAsync(pushing), Is.EqualTo(Reset));
        Assert.That(stream.Available, Is.Zero);

        await lab.Hosts[0].StopAsync();
        Assert.That(await RouterLab.AskAsync(other.Space, db.Address, 80), Is.EqualTo(Refused), "without the daemon");
        lab.Hosts[0].Start();
        var told = lab.TellAsync();
        do
            Assert.That(await RouterLab.SayAsync(kept), Does.StartWith("db.11 sees"));
        while (!told.IsCompleted);
        await told;

        SetPolicy(lab, "db", null);
        await lab.TellAsync();
        Assert.That(await RouterLab.AskAsync(other.Space, db.Address, 80), Does.StartWith("db.11 sees"));
        Assert.That(await RouterLab.AskAsync(other.Space, web.Address, 80), Is.EqualTo(Refused));
        SetPolicy(lab, "web", null);
        await lab.TellAsync();
        Assert.That(await InRouterAsync(lab, "nft", "list", "tables"), Does.Not.Contain("sn_policy"));
    }

    [Test]
    public async Task After_a_reboot_without_managers_the_newest_list_applies_before_a_task_starts()
    {
        await using var lab = await CreateAsync(hosts: 1);
        var (host, db) = (lab.Hosts[0], await lab.StartAsync(1, "db", "one"));
        SetPolicy(lab, "db", Allow());
        await lab.TellAsync();
        await Eventually.True("a saved policy",
            () => new ViewFile(host.Settings).Load()?.Services["db"].Policy is not null, host.Settings.CheckInterval / 2);
        await host.StopAsync();
        await lab.LoseKernelStateAsync(host);

        host.Start();
        var joined = new AssignedNetwork { Network = lab.Networks["one"], Address = "10.0.1.77" };
        await host.Network.PrepareAsync(new TaskNetworks(new TaskId("newer"), [joined], null), CancellationToken.None);
        Assert.That(await InRouterAsync(lab, "nft", "list", "map", "inet", "sn_policy", "guarded4"),
            Does.Contain($"{db.Address} : goto to_db").And.Contain("10.0.1.77 : goto to_unlisted"));
    }

    /// <summary>Reads the loaded rules only. No test may send a packet to a metadata address.</summary>
    [Test]
    public async Task The_router_lists_the_tasks_that_are_kept_from_metadata_services()
    {
        await using var lab = await CreateAsync(hosts: 1);
        var (db, web) = (await lab.StartAsync(1, "db", "one", "two"), await lab.StartAsync(1, "web", "one"));
        db.Row = db.Row with { BlocksMetadata = true };
        await lab.TellAsync();
        var rules = await ListAsync();
        foreach (var address in db.Row.Addresses.SelectMany(own => new[] { own.Address, own.Address6 }))
            Assert.That(rules, Does.Contain(address));
        Assert.That(rules, Does.Contain("169.254.169.254").And.Contain("fd00:ec2::254").And.Not.Contain(web.Address));
        Assert.That(await RouterLab.AskAsync(db.Space, web.Address, 80), Does.StartWith("web."), "its other calls");

        (db.Row, web.Row) = (db.Row with { BlocksMetadata = false }, web.Row with { BlocksMetadata = true });
        await lab.TellAsync();
        Assert.That(await ListAsync(), Does.Contain(web.Address).And.Not.Contain(db.Address));

        Task<string> ListAsync() => InRouterAsync(lab, "nft", "list", "table", "inet", "sn_metadata");
    }

    [Test]
    public async Task The_networks_of_a_task_share_its_limit_which_changes_and_ends_with_the_task()
    {
        await using var lab = await CreateAsync(hosts: 1);
        SetPolicy(lab, "db", new NetworkPolicy { IngressBandwidth = 8 * Mbit });
        var web = await lab.StartAsync(1, "web", "one", "two");
        var db = await lab.StartAsync(1, "db", "two", "one");
        await Throughput.AssertLimitAsync(8 * Mbit, web.Space, db.Space, db.Address, db.Row.Addresses[1].Address6);

        await RouterLab.RestartAsync(lab.Hosts[0], static settings => settings);
        SetPolicy(lab, "db", new NetworkPolicy { EgressBandwidth = 16 * Mbit });
        await lab.TellAsync();
        await Throughput.AssertLimitAsync(16 * Mbit, db.Space, web.Space, web.Address, web.Row.Addresses[1].Address);
        await Eventually.Get("no inbound limit", () => Throughput.MeasureAsync(4_000_000, web.Space, db.Space, db.Address),
            rate => rate > 40 * Mbit);

        await lab.EndAsync(db);
        await lab.TellAsync();
        Assert.That(await InRouterAsync(lab, "ip", "link", "show", "type", "ifb"), Is.Empty);
    }

    [Test]
    [Category("Long")]
    public async Task Low_and_high_limits_are_met([Values(100_000, 200 * Mbit)] long limit)
    {
        await using var lab = await CreateAsync(hosts: 2);
        SetPolicy(lab, "db", new NetworkPolicy { EgressBandwidth = limit });
        var (db, web) = (await lab.StartAsync(1, "db", "one"), await lab.StartAsync(2, "web", "one"));
        var rate = await Eventually.Get(
            "90% of the limit", () => Throughput.MeasureAsync(limit * 6 / 8, db.Space, web.Space, web.Address), seen => seen >= 0.9 * limit);
        Assert.That(rate, Is.AtMost(1.1 * limit));
    }

    [Test]
    public async Task A_limit_that_cannot_be_applied_holds_back_only_its_own_task()
    {
        await using var lab = await CreateAsync(hosts: 1);
        var web = await lab.StartAsync(1, "web", "one");

        // A device that holds the name as an alternative one makes the kernel refuse the next task's ifb.
        await InRouterAsync(lab, "ip", "link", "property", "add", "dev", "lo", "altname", "bi0a00010c");
        SetPolicy(lab, "db", new NetworkPolicy { IngressBandwidth = Mbit });
        Assert.That(() => lab.StartAsync(1, "db", "one"),
            Throws.InstanceOf<NetworkException>().With.Message.StartsWith("cannot limit the task's bandwidth"));
        var other = await lab.StartAsync(1, "other", "one");
        Assert.That(await RouterLab.AskAsync(other.Space, web.Address, 80), Does.StartWith("web.11 sees"));
        Assert.That((await lab.Hosts[0].Network.DiagnoseAsync(CancellationToken.None))!.BandwidthError, Is.Not.Empty);
    }

    private static async Task<RouterLab> CreateAsync(int hosts)
    {
        var lab = await RouterLab.CreateAsync(hosts);
        lab.AddNetwork(1, "one");
        lab.AddNetwork(2, "two");
        lab.AddService("db", "one", new PortConfig { Target = 80, Published = 8080 });
        lab.AddService("web", "one");
        lab.AddService("other", "one");
        return lab;
    }

    private static NetworkPolicy Allow(params (string Service, int Port)[] callers) => new()
    {
        RestrictsCallers = true,
        AllowFrom = [.. callers.Select(caller => new AllowedCaller { Service = new ServiceId(caller.Service), Port = caller.Port })],
    };

    private static void SetPolicy(RouterLab lab, string service, NetworkPolicy? policy) =>
        lab.Services[service] = lab.Services[service] with { Policy = policy };

    private static async Task<string> InRouterAsync(RouterLab lab, params string[] command) =>
        await lab.RunAsync(await lab.RouterOfAsync(lab.Hosts[0]), command);

    /// <summary>The kernel limits the rate of ICMP errors, so a refusal may need several attempts.</summary>
    private static Task<string> AskUdpAsync(NetworkSpace from, string address) => Eventually.Get("a response", async () =>
    {
        var ip = IPAddress.Parse(address);
        using var socket = from.Udp(ip.AddressFamily);
        await socket.ConnectAsync(ip, 80);
        return await RouterLab.SayAsync(socket);
    }, answer => answer != "no answer");
}
