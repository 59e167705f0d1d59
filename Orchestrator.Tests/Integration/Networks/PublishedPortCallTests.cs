using System.Net;
using System.Net.Sockets;
using Orchestrator.Tests.Support.Networks;

namespace Orchestrator.Tests.Integration.Networks;

/// <summary>
/// A task on host 1 calls a published port at a node's cluster address. The called task's node has no route to the
/// caller, because the two share no network.
/// </summary>
[TestFixture(false)]
[TestFixture(true, Category = "Long")]
[NonParallelizable]
[Category("Lab"), Category("Component")]
internal sealed class PublishedPortCallTests(bool usesIpv6)
{
    private const int Published = 8080;

    private RouterLab _lab = null!;
    private LabTask _caller = null!;
    private LabTask _web = null!;

    private string CallerAddress => usesIpv6 ? _caller.Address6 : _caller.Address;

    private IPEndPoint Entry => new(IPAddress.Parse(_lab.AddressOf(_lab.Hosts[1])), Published);

    [SetUp]
    public async Task UpAsync()
    {
        _lab = await RouterLab.CreateAsync(hosts: 2);
        _lab.UsesIpv6 = usesIpv6;
        _lab.AddNetwork(1, "jobs");
        _lab.AddNetwork(2, "front");
        var port = new PortConfig { Target = 80, Published = Published };
        _lab.AddService("web", "front", port, port with { Protocol = PortProtocol.Udp });
        _lab.AddService("caller", "jobs");
        _lab.LocalServices.Add("caller");
        _caller = await _lab.StartAsync(1, "caller", "jobs");
        _web = await _lab.StartAsync(2, "web", "front");
    }

    [TearDown]
    public async Task DownAsync()
    {
        if (_lab is not null)
            await _lab.DisposeAsync();
    }

    [Test]
    public async Task The_reply_returns_through_the_node_of_the_caller()
    {
        foreach (var host in _lab.Hosts)
            Assert.That(await RouterLab.AskAsync(_caller.Space, _lab.AddressOf(host), Published),
                Is.EqualTo($"web.12 sees {CallerAddress}"), $"host {host.Number}");
        Assert.That(await RouterLab.AskAsync(_web.Space, CallerAddress, 80), Does.Not.Contain("sees"), "the networks stay isolated");

        var service = _lab.Services["web"];
        _lab.Services["web"] = service with { Ports = [service.Ports[0] with { Target = 81 }] };
        await _lab.TellAsync();
        Assert.That(await CallAsync(), Is.EqualTo(nameof(SocketError.ConnectionRefused)), "the task does not listen");
    }

    [Test]
    public async Task A_UDP_caller_moves_to_another_task_when_its_task_stops()
    {
        // Nothing resends a datagram that is lost while the new hosts still discover each other.
        await Eventually.Get("a connection between the hosts", CallAsync, reply => reply == $"web.12 sees {CallerAddress}");
        using var socket = _caller.Space.Udp(Entry.AddressFamily);
        await socket.ConnectAsync(Entry);
        Assert.That(await RouterLab.SayAsync(socket), Is.EqualTo($"web.12 sees {CallerAddress}"));

        await _lab.StartAsync(2, "web", "front");
        _web.Row = _web.Row with { IsReady = false };
        await _lab.TellAsync();
        Assert.That(await RouterLab.SayAsync(socket), Is.EqualTo($"web.13 sees {CallerAddress}"));
    }

    [Test]
    public async Task An_allow_list_applies_to_the_caller()
    {
        await SetPolicyAsync(new NetworkPolicy { RestrictsCallers = true, OpenPorts = [80] });
        Assert.That(await CallAsync(), Does.StartWith("web.12 sees"), "the port is open to all tasks");

        await SetPolicyAsync(new NetworkPolicy { RestrictsCallers = true });
        Assert.That(await CallAsync(), Is.EqualTo("no answer"), "packets from an unknown address are dropped");
    }

    private Task<string> CallAsync() => RouterLab.AskAsync(_caller.Space, $"{Entry.Address}", Published);

    private Task SetPolicyAsync(NetworkPolicy policy)
    {
        _lab.Services["web"] = _lab.Services["web"] with { Policy = policy };
        return _lab.TellAsync();
    }
}
