using System.Net;
using System.Net.Sockets;
using System.Text;
using Orchestrator.NodeAgent.Discovery;

namespace Orchestrator.Tests.Unit.Discovery;

[CancelAfter(120_000)]
public sealed class DnsLookupTests
{
    private const int QuestionEnd = 24;

    /// <summary>A CNAME, then an SRV record whose target ends with a compression pointer to "test".</summary>
    private static readonly byte[] SrvResponse =
    [
        0, 0, 0x81, 0x80, 0, 1, 0, 2, 0, 0, 0, 0, 1, (byte)'s', 4, .. "test"u8, 0, 0, 33, 0, 1,
        0xC0, 12, 0, 5, 0, 1, 0, 0, 0, 9, 0, 2, 0xC0, 14,
        0xC0, 14, 0, 33, 0, 1, 0, 0, 0, 9, 0, 10, 0, 0, 0, 0, 0x09, 0x49, 1, (byte)'m', 0xC0, 14,
    ];

    [TestCase(2, "server failure (SERVFAIL)")]
    [TestCase(4, "response code 4")]
    [TestCase(5, "the query was refused (REFUSED)")]
    public async Task The_next_server_is_queried_after_a_failure(int code, string reason, CancellationToken ct)
    {
        using var failing = Server();
        using var working = Server();
        var query = Lookup(new(), failing, working).QuerySrvAsync("s.test", ct);
        await RespondAsync(failing, Empty(code), ct);
        await RespondAsync(working, SrvResponse, ct);
        Assert.That((await query).Single(), Is.EqualTo(("m.test.", 2377)));

        query = Lookup(new(), failing).QuerySrvAsync("s.test", ct);
        await RespondAsync(failing, Empty(code), ct);
        await Assert.ThatAsync(() => query, Throws.TypeOf<DiscoveryException>().With.Message.EndsWith(reason));
    }

    [TestCase("xn--bcher-kva")]
    [TestCase("node_1")]
    public async Task A_target_keeps_its_spelling(string label, CancellationToken ct)
    {
        using var server = Server();
        var query = Lookup(new(), server).QuerySrvAsync("s.test", ct);
        byte[] data = [.. SrvResponse[^10..^4], (byte)label.Length, .. Encoding.ASCII.GetBytes(label), 0xC0, 14];
        await RespondAsync(server, [.. SrvResponse[..^11], (byte)data.Length, .. data], ct);
        Assert.That((await query).Single().Host, Is.EqualTo($"{label}.test."));
    }

    [Test]
    public async Task Each_server_has_three_seconds(CancellationToken ct)
    {
        using var first = Server();
        using var second = Server();
        var time = new FakeTimeProvider();
        var query = Lookup(time, first, second).QuerySrvAsync("s.test", ct);
        foreach (var server in (UdpClient[])[first, second])
        {
            await server.ReceiveAsync(ct);
            time.Advance(TimeSpan.FromSeconds(3));
        }
        await Assert.ThatAsync(() => query,
            Throws.TypeOf<DiscoveryException>().With.Message.EndsWith("did not respond within 3 s"));
    }

    [Test]
    public async Task An_unknown_name_has_no_records([Values("s.test", "s.test.")] string name, CancellationToken ct)
    {
        using var server = Server();
        var query = Lookup(new(), server).QuerySrvAsync(name, ct);
        await RespondAsync(server, Empty(code: 3), ct);
        Assert.That(await query, Is.Empty);
    }

    [Test]
    public async Task A_damaged_response_is_read_or_rejected(CancellationToken ct)
    {
        var random = new Random(1);
        var rejected = 0;
        for (var run = TestScale.Choose(sample: 200, all: 2000, longRun: 20_000); run > 0; run--)
        {
            var response = SrvResponse[..^random.Next(3)];
            // A response to another question would only be ignored.
            for (var changes = random.Next(1, 4); changes > 0; changes--)
                response[random.Next(QuestionEnd, response.Length)] = (byte)random.Next(256);
            using var server = Server();
            var query = Lookup(new(), server).QuerySrvAsync("s.test", ct);
            await RespondAsync(server, response, ct);
            try
            {
                await query;
            }
            catch (DiscoveryException e) when (e.Message.EndsWith("malformed", StringComparison.Ordinal))
            {
                rejected++;
            }
        }
        Assert.That(rejected, Is.Positive);
    }

    private static UdpClient Server() => new(new IPEndPoint(IPAddress.Loopback, 0));

    private static DnsLookup Lookup(FakeTimeProvider time, params UdpClient[] servers) =>
        new([.. servers.Select(server => (IPEndPoint)server.Client.LocalEndPoint!)], time);

    private static byte[] Empty(int code) =>
        [0, 0, 0x81, (byte)(0x80 | code), 0, 1, 0, 0, .. SrvResponse[8..QuestionEnd]];

    private static async Task RespondAsync(UdpClient server, byte[] response, CancellationToken ct)
    {
        var query = await server.ReceiveAsync(ct);
        byte[] withId = [.. query.Buffer[..2], .. response[2..]];
        await server.SendAsync(withId, query.RemoteEndPoint, ct);
    }
}
