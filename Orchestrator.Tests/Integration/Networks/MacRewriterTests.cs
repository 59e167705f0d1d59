using System.Net;
using Orchestrator.Tests.Support.Networks;

namespace Orchestrator.Tests.Integration.Networks;

/// <summary>A published port whose task is on host 2, called through host 1 from outside and by a task.</summary>
[NonParallelizable]
[Category("Lab"), Category("Long")]
internal sealed class MacRewriterTests
{
    private const int Published = 8080;

    private RouterLab _lab = null!;
    private LabTask _caller = null!;

    [SetUp]
    public async Task UpAsync()
    {
        _lab = await RouterLab.CreateAsync(hosts: 2);
        _lab.AddNetwork(1, "jobs");
        _lab.AddNetwork(2, "front");
        _lab.AddService("web", "front", new PortConfig { Target = 80, Published = Published });
        _lab.AddService("caller", "jobs");
        _lab.LocalServices.Add("caller");
        _caller = await _lab.StartAsync(1, "caller", "jobs");
        await _lab.StartAsync(2, "web", "front");
    }

    [TearDown]
    public async Task DownAsync()
    {
        if (_lab is not null)
            await _lab.DisposeAsync();
    }

    [Test]
    public async Task An_outbound_bandwidth_limit_keeps_the_routing_mesh_working([Values("web", "caller")] string name)
    {
        _lab.Services[name] = _lab.Services[name] with { Policy = new NetworkPolicy { EgressBandwidth = 20_000_000 } };
        await _lab.TellAsync();

        await AssertCallsWorkAsync();
    }

    [Test]
    public async Task Connections_survive_the_upgrade_of_a_router_with_an_egress_chain([Values(1, 2)] int number)
    {
        var host = _lab.Hosts[number - 1];
        var router = await _lab.RouterOfAsync(host);
        await _lab.RunAsync(router, "tc", "qdisc", "del", "dev", "vx0", "clsact");
        await _lab.RunAsync(router, "nft", $$"""
            flush ruleset netdev
            table netdev sn {
              map mac_of { type mark : ether_addr; elements = { {{3 - number}} : 02:73:6e:00:00:0{{3 - number}} }; }
              chain out { type filter hook egress device "vx0" priority 0;
                meta mark 0x10000 ether saddr set 02:73:6e:80:00:0{{number}}
                meta mark 0x80000 ether saddr set 02:73:6e:40:00:0{{number}} meta mark set 0
                ether daddr 02:73:6e:00:ff:ff ether daddr set meta mark map @mac_of
              }
            }
            """);
        await AssertCallsWorkAsync();
        using var client = _lab.ClientSpace.Tcp();
        await client.ConnectAsync(IPAddress.Parse(_lab.Hosts[0].Address), Published);

        await RouterLab.RestartAsync(host, static settings => settings);
        var upgrade = _lab.TellAsync(host);
        do
            Assert.That(await RouterLab.SayAsync(client), Is.EqualTo($"web.12 sees {RouterLab.Client}"));
        while (!upgrade.IsCompleted);
        await upgrade;

        await AssertCallsWorkAsync();
        Assert.That(await _lab.RunAsync(router, "nft", "list", "chains"), Does.Not.Contain("egress"));
    }

    private async Task AssertCallsWorkAsync()
    {
        var entry = _lab.Hosts[0];
        Assert.That(await RouterLab.AskAsync(_lab.ClientSpace, entry.Address, Published),
            Is.EqualTo($"web.12 sees {RouterLab.Client}"));
        Assert.That(await RouterLab.AskAsync(_lab.ClientSpace, entry.Address6, Published),
            Is.EqualTo($"web.12 sees {RouterLab.Client6}"));
        Assert.That(await RouterLab.AskAsync(_caller.Space, entry.Address, Published),
            Is.EqualTo($"web.12 sees {_caller.Address}"));
    }
}
