using System.Net;
using System.Net.Sockets;
using Orchestrator.NodeAgent.Networks.Dns;
using Orchestrator.NodeAgent.Networks.HelperProcess;
using Orchestrator.Tests.Support.Networks;

namespace Orchestrator.Tests.Unit.Networks;

/// <summary>Fake name servers on loopback stand in for the host's upstream servers.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class DnsForwarderTests
{
    private readonly string _directory = Directory.CreateTempSubdirectory("sndns").FullName;
    private readonly List<Socket> _sockets = [];

    [TearDown]
    public void End()
    {
        foreach (var socket in _sockets)
            socket.Dispose();
        Directory.Delete(_directory, recursive: true);
    }

    [Test]
    public async Task A_response_has_the_ID_and_letter_case_of_the_clients_query()
    {
        var queries = new List<byte[]>();
        var server = Server(question =>
        {
            queries.Add(question);
            return [DnsMessages.Reply(Lower(question), 0, "192.0.2.7")];
        });

        var answer = await AskAsync("ExAmple.com", server);

        Assert.That(answer.Records, Is.EqualTo(new[] { "192.0.2.7 60" }));
        Assert.That((answer.Id, answer.Name), Is.EqualTo((0x1234, "ExAmple.com")));
        Assert.That(queries.Single()[..2], Is.Not.EqualTo(new byte[] { 0x12, 0x34 }), "nobody outside can guess the number");
    }

    [Test]
    public async Task Responses_to_other_queries_are_ignored()
    {
        var server = Server(question =>
        [
            DnsMessages.Reply(DnsMessages.Ask("example.com", DnsMessages.A, id: 1), 0, "192.0.2.66"),
            DnsMessages.Reply([.. question[..2], .. DnsMessages.Ask("example.org", DnsMessages.A)[2..]], 0, "192.0.2.66"),
            question, [1, 2, 3], DnsMessages.Reply(question, 0, "192.0.2.7"),
        ]);
        Assert.That((await AskAsync("example.com", server)).Records, Is.EqualTo(new[] { "192.0.2.7 60" }));
    }

    [TestCase(2)]
    [TestCase(5)]
    public async Task The_next_server_is_queried_after_SERVFAIL_or_REFUSED(int reason)
    {
        var first = Server(question => [DnsMessages.Reply(question, reason)]);
        var second = Server(question => [DnsMessages.Reply(question, 0, "192.0.2.7")]);
        Assert.That((await AskAsync("example.com", first, second)).Records, Is.EqualTo(new[] { "192.0.2.7 60" }));
        Assert.That((await AskAsync("example.com", first, first)).Reason, Is.EqualTo(reason));
    }

    [Test]
    public async Task NXDOMAIN_is_not_retried_on_another_server()
    {
        var first = Server(question => [DnsMessages.Reply(question, 3)]);
        var second = Server(question => [DnsMessages.Reply(question, 0, "192.0.2.7")]);
        Assert.That((await AskAsync("example.com", first, second)).Reason, Is.EqualTo(3));
    }

    [Test]
    public async Task An_unresponsive_server_delays_only_the_first_query()
    {
        var silent = Server(_ => []);
        var second = Server(question => [DnsMessages.Reply(question, 0, "192.0.2.7")]);
        var clock = new FakeTimeProvider();
        var forwarder = Forwarder(clock, silent, second);
        var first = forwarder.QueryAsync(Query, isStream: false, default);
        await clock.UntilTimerAsync(DnsForwarder.StaggerDelay);
        clock.Advance(DnsForwarder.StaggerDelay);
        await first;

        Assert.That(
            DnsMessages.Read(await forwarder.QueryAsync(Query, isStream: false, default)).Records, Has.Count.EqualTo(1),
            "without any time passing");
    }

    [Test]
    public async Task The_first_server_is_preferred_again_after_it_has_recovered()
    {
        var reason = DnsReply.ServFail;
        var first = Server(question => [DnsMessages.Reply(question, Volatile.Read(ref reason))]);
        var second = Server(question => [DnsMessages.Reply(question, DnsReply.NxDomain)]);
        var clock = new FakeTimeProvider();
        var forwarder = Forwarder(clock, first, second);
        await forwarder.QueryAsync(Query, isStream: false, default);
        Volatile.Write(ref reason, 0);
        clock.Advance(DnsForwarder.PreferenceLifetime);
        Assert.That(DnsMessages.Read(await forwarder.QueryAsync(Query, isStream: false, default)).Reason, Is.Zero);
    }

    [Test]
    public async Task A_client_gets_a_failure_within_five_seconds_if_the_server_does_not_respond()
    {
        var clock = new FakeTimeProvider();
        var answer = Forwarder(clock, Server(_ => [])).QueryAsync(Query, isStream: false, default);
        clock.Advance(TimeSpan.FromSeconds(4.5));
        Assert.That(DnsMessages.Read(await answer).Reason, Is.EqualTo(2));
    }

    [Test]
    public async Task A_reply_is_used_for_as_long_as_the_forwarder_waits()
    {
        using var gate = new ManualResetEventSlim();
        var queried = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var clock = new FakeTimeProvider();
        var refusing = Server(question => [DnsMessages.Reply(question, 5)]);
        var slow = Server(question =>
        {
            queried.SetResult();
            gate.Wait();
            return [DnsMessages.Reply(question, 0, "192.0.2.7")];
        });
        var answer = Forwarder(clock, refusing, refusing, slow).QueryAsync(Query, isStream: false, default);
        await queried.Task.WaitAsync(Eventually.Patience);
        clock.Advance(DnsForwarder.ServerTimeout + DnsForwarder.StaggerDelay);

        gate.Set();
        Assert.That(DnsMessages.Read(await answer).Records, Is.EqualTo(new[] { "192.0.2.7 60" }));
    }

    [Test]
    public async Task The_last_server_has_four_seconds_to_respond([Values(0, 2)] int silent)
    {
        using var gate = new ManualResetEventSlim();
        var clock = new FakeTimeProvider();
        var slow = Server(question =>
        {
            gate.Wait();
            return [DnsMessages.Reply(question, 0, "192.0.2.7")];
        });
        var forwarder = Forwarder(clock, [.. Enumerable.Range(0, silent).Select(_ => Server(_ => [])), slow]);
        var answer = forwarder.QueryAsync(Query, isStream: false, default);
        for (var turn = 0; turn < silent; turn++)
        {
            await clock.UntilTimerAsync(DnsForwarder.StaggerDelay);
            clock.Advance(DnsForwarder.StaggerDelay);
        }
        await clock.UntilTimerAsync(DnsForwarder.ServerTimeout);
        clock.Advance(TimeSpan.FromSeconds(3.9));

        gate.Set();
        Assert.That(DnsMessages.Read(await answer).Records, Is.EqualTo(new[] { "192.0.2.7 60" }));
    }

    [TestCase("nameserver 192.0.2.1\nnameserver\t192.0.2.2 # x\nsearch nameserver 1\n", "192.0.2.1:53,192.0.2.2:53")]
    [TestCase("nameserver 1::2\nnameserver x\n#nameserver 192.0.2.3\n", "[1::2]:53")]
    [TestCase("nameserver 192.0.2.1\nnameserver 192.0.2.2\nnameserver 192.0.2.3\nnameserver 192.0.2.4",
        "192.0.2.1:53,192.0.2.2:53,192.0.2.3:53")]
    [TestCase("", "127.0.0.1:53")]
    public void Name_servers_are_parsed_like_the_system_resolver_does(string text, string expected)
    {
        using var file = new MemoryStream(System.Text.Encoding.UTF8.GetBytes(text));
        Assert.That(string.Join(',', DnsServers.Read(file)), Is.EqualTo(expected));
    }

    private async Task<DnsAnswer> AskAsync(string name, params IPEndPoint[] servers)
    {
        var query = DnsQuery.Parse(DnsMessages.Ask(name, DnsMessages.A))!;
        return DnsMessages.Read(await Forwarder(new FakeTimeProvider(), servers).QueryAsync(query, isStream: false, default));
    }

    private static DnsQuery Query => DnsQuery.Parse(DnsMessages.Ask("example.com", DnsMessages.A))!;

    private DnsForwarder Forwarder(TimeProvider time, params IPEndPoint[] servers)
    {
        var path = Path.Combine(_directory, "servers");
        File.WriteAllText(path, "");
        var log = new HelperLog(Path.Combine(_directory, "log"), TimeProvider.System);
        var file = new HelperFile<ImmutableArray<IPEndPoint>>(path, [], _ => [.. servers], log);
        return new DnsForwarder(file, new Randomness(() => 0.5), time);
    }

    /// <summary>Starts a server that responds to each query with these messages until the test ends.</summary>
    private IPEndPoint Server(Func<byte[], byte[][]> answer)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        _sockets.Add(socket);
        _ = ServeAsync();
        return (IPEndPoint)socket.LocalEndPoint!;

        async Task ServeAsync()
        {
            var buffer = new byte[4096];
            while (true)
            {
                var received = await socket.ReceiveFromAsync(buffer, new IPEndPoint(IPAddress.Any, 0));
                foreach (var reply in answer(buffer[..received.ReceivedBytes]))
                    await socket.SendToAsync(reply, received.RemoteEndPoint);
            }
        }
    }

    private static byte[] Lower(byte[] question) =>
        [.. question[..12], .. question[12..].Select(b => b is >= (byte)'A' and <= (byte)'Z' ? (byte)(b + 32) : b)];
}
