using System.Net;
using System.Net.Sockets;

namespace Orchestrator.Tests.Integration.Networks;

/// <summary>Allow-lists and bandwidth limits from the command line to the kernel and the proxy, on two hosts.</summary>
[TestFixture("docker")]
[TestFixture("process")]
[Category("Lab"), Category("Long")]
[NonParallelizable]
internal sealed class NetworkPolicyLabTests(string runtime)
{
    private const long Mbit = 1_000_000;

    private LabCluster _cluster = null!;
    private TaskReading _db = null!;
    private TaskReading _web = null!;
    private TaskReading _other = null!;

    /// <summary>The allowed caller is created after the list that names it.</summary>
    [OneTimeSetUp]
    public async Task UpAsync()
    {
        _cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, 2, runtime);
        await RunAsync("network", "create", "-d", "overlay", "--ipv6", "back");
        await CreateAsync("db", 1, "--allow-from", "web", "--bandwidth-in", "20mbit", "--bandwidth-out", "10mbit", "--ready-tcp", "80");
        await CreateAsync("web", 2);
        await CreateAsync("other", 2);
        _db = (await _cluster.Api.WaitRunningAsync("db", 1))[0];
        _web = (await _cluster.Api.WaitRunningAsync("web", 1))[0];
        _other = (await _cluster.Api.WaitRunningAsync("other", 1))[0];

        Task CreateAsync(string name, int host, params string[] flags) =>
            _cluster.CreateWebAsync(name, ["--network", "back", "--constraint", $"node.hostname==host{host}", .. flags]);
    }

    [OneTimeTearDown]
    public async Task DownAsync()
    {
        if (_cluster is not null)
            await _cluster.DisposeAsync();
    }

    [Test]
    public async Task A_denied_caller_fails_by_virtual_address_task_address_IPv6_UDP_and_mesh()
    {
        var vip = await _cluster.VirtualAddressAsync("db", "back");
        await using var echo = UdpEcho.Start("db", _db.Network(), 80);
        foreach (var address in _db.AddressesOn("back").Add(vip))
        {
            await _web.Network().WaitAnswerAsync(address);
            Assert.That(await _other.Network().AskAsync(address), Does.Contain("refused"), address);
            var target = new IPEndPoint(IPAddress.Parse(address), 80);
            using Socket allowed = _web.Network().Udp(target.AddressFamily), denied = _other.Network().Udp(target.AddressFamily);
            Assert.That(await UdpEcho.AskAsync(allowed, target, OverlayReadings.Short, times: 3), Does.StartWith("db answers"));
            await denied.ConnectAsync(target);
            Assert.That(await Tests.Support.Networks.RouterLab.SayAsync(denied), Is.EqualTo(nameof(SocketError.ConnectionRefused)));
        }
        Assert.That(await _cluster.LookUpAsync(_other, "db"), Is.EqualTo(new[] { vip }), "DNS is not filtered");

        await RunAsync("service", "update", "-d", "--http-port-add", "80", "db");
        await Eventually.Get("a call through the proxy", () => _web.Network().AskAsync(vip), answer => answer.Contains("169.254."));
        Assert.That(await _other.Network().AskAsync(vip), Does.Contain("403"));

        await RunAsync("service", "update", "-d", "--allow-from-add", "other:80", "db");
        await _other.Network().WaitAnswerAsync(vip);
        await _other.Network().WaitAnswerAsync(_db.AddressesOn("back")[0]);
        Assert.That((await _cluster.Api.WaitRunningAsync("db", 1))[0].Id, Is.EqualTo(_db.Id));
    }

    [Test]
    public async Task Bandwidth_is_within_10_percent_of_the_limit_in_both_directions()
    {
        await Throughput.AssertLimitAsync(20 * Mbit, _web.Network(), _db.Network(), _db.AddressesOn("back")[0]);
        await Throughput.AssertLimitAsync(10 * Mbit, _db.Network(), _web.Network(), _web.AddressesOn("back")[0]);
    }

    private async Task RunAsync(params string[] arguments) => (await _cluster.RunAsync(arguments)).Succeeded();
}
