using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Orchestrator.Manager.Leader.Certificates;
using Orchestrator.Tests.Support.Certificates;

namespace Orchestrator.Tests.Unit.Certificates;

/// <summary>DNS and connecting are stubs: every connection leads to the test's own responder.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class ChallengeCheckTests
{
    private const string Node4 = "192.0.2.1";
    private const string Node6 = "2001:db8::1";

    private readonly ConcurrentQueue<IPAddress> _dialled = new();

    [Test]
    public async Task The_gateway_on_all_addresses_passes() => Assert.That(await CheckAsync($"{Node4} {Node6}"), Is.Null);

    [Test]
    public async Task A_missing_record_is_named() => Assert.That(await CheckAsync(""), Does.Contain("no DNS record"));

    [Test]
    public async Task A_wrong_AAAA_record_is_named() => Assert.That(
        await CheckAsync($"{Node4} {Node6}", ipv6Error: SocketError.ConnectionRefused),
        Does.StartWith($"the AAAA record of shop.example.com ({Node6})"));

    [Test]
    public async Task A_leader_without_IPv6_does_not_blame_the_AAAA_record() =>
        Assert.That(await CheckAsync($"{Node4} {Node6}", ipv6Error: SocketError.NetworkUnreachable), Is.Null);

    [TestCase(1)]
    [TestCase(1000)]
    public async Task The_response_of_another_server_is_not_repeated(int length) => Assert.That(
        await CheckAsync(Node4, response: new string('x', length)),
        Is.EqualTo($"port 80 of shop.example.com ({Node4}) does not lead to the gateway: check the DNS record and the firewall"));

    [Test]
    public async Task Private_addresses_of_other_hosts_are_neither_dialled_nor_shown()
    {
        var result = await CheckAsync("127.0.0.2 ::1 10.1.2.3 172.16.0.9 192.168.1.1 100.64.0.1 169.254.7.7 fd00::1 fe80::1 ::ffff:10.1.2.3 64:ff9b::a01:203 0.0.0.0");
        Assert.That(result, Is.EqualTo("shop.example.com resolves to neither a public address nor a node's address"));
        Assert.That(_dialled, Is.Empty);
    }

    private async Task<string?> CheckAsync(string records, string response = "thumb", SocketError? ipv6Error = null)
    {
        await using var responder = await ChallengeResponder.StartAsync(() => response);
        var check = new ChallengeCheck(
            (_, _) => records.Length == 0
                ? throw new SocketException((int)SocketError.HostNotFound)
                : Task.FromResult(Array.ConvertAll(records.Split(' '), IPAddress.Parse)),
            async (address, ct) =>
            {
                _dialled.Enqueue(address);
                if (address.AddressFamily == AddressFamily.InterNetworkV6 && ipv6Error is { } error)
                    throw new SocketException((int)error);
                var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
                await socket.ConnectAsync(IPAddress.Loopback, responder.Port, ct);
                return new NetworkStream(socket, ownsSocket: true);
            },
            new FakeTimeProvider());
        return await check.RunAsync("shop.example.com", "thumb", [IPAddress.Parse(Node4), IPAddress.Parse(Node6)], CancellationToken.None);
    }
}
