using System.Net;
using System.Threading.Channels;
using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.Core.Security;
using Orchestrator.Core.Serialization;
using Orchestrator.Core.Transport;
using Orchestrator.Manager.Streams;
using Orchestrator.NodeAgent;
using Orchestrator.NodeAgent.Streams;
using Orchestrator.Tests.Support.Sessions;

namespace Orchestrator.Tests.Unit.Streams;

/// <summary>Both ends of a stream over real TLS or in memory. The test supplies invitations and handlers.</summary>
[TestFixture(false), TestFixture(true), CancelAfter(120_000)]
internal sealed class NodeStreamTests(bool isLocal)
{
    private const int MaxStreams = 6;
    private const int MiB = 1024 * 1024;

    private static readonly StreamRequest Request = new StatsStreamRequest();

    private ManagerUnderTest _manager = null!;
    private NodeIdentity _node = null!;
    private StreamServer _server = null!;
    private CancellationTokenSource _stop = null!;
    private Task _serving = null!;
    private StreamHandler? _handler;
    private Func<string, DialBackOutcome> _invite = null!;

    [SetUp]
    public async Task SetUp()
    {
        _manager = await ManagerUnderTest.StartAsync();
        _node = _manager.AddNode();
        var options = new AgentOptions { DataDirectory = "", Hostname = "alpha", MaxStreams = MaxStreams };
        var agent = new AgentContext(options, null!, new LiveIdentity(_node), TimeProvider.System)
        {
            Loggers = NullLoggerFactory.Instance, Network = null!,
            ConnectLocally = id => isLocal ? _manager.Streams!.TryConnectLocally(id, _node.NodeId, default) : null,
        };
        _server = new StreamServer(agent, _ => _handler);
        _stop = new CancellationTokenSource();
        _serving = _server.RunAsync(_stop.Token);
        (_handler, _invite) = (EchoAsync, Deliver);
        _manager.Streams = new StreamBroker((_, id, _) => Task.FromResult(_invite(id)), TimeProvider.System, IdSource.Secure);
    }

    [TearDown]
    public async Task TearDown()
    {
        await StopAgentAsync();
        await _manager.DisposeAsync();
        _stop.Dispose();
        _node.Dispose();
    }

    [Test]
    public async Task Bytes_arrive_unchanged_in_both_directions([Values(1, 2, 3)] int seed, CancellationToken ct)
    {
        var random = new Random(seed);
        var sent = new byte[(4 * MiB) + seed];
        random.NextBytes(sent);
        await using var stream = await OpenAsync(ct);
        var received = ReadToEndAsync(stream, ct);
        for (var at = 0; at < sent.Length;)
        {
            var count = Math.Min(sent.Length - at, random.Next(1 << random.Next(19)));
            await stream.WriteAsync(sent.AsMemory(at, count), ct);
            at += count;
        }
        await stream.CompleteWritesAsync(ct);
        Assert.That((await received).AsSpan().SequenceEqual(sent));
    }

    [Test]
    public async Task The_agent_responds_after_the_manager_has_closed_its_half(CancellationToken ct)
    {
        _handler = async (stream, life) => await stream.WriteAsync(await ReadToEndAsync(stream, life), life);
        await using var stream = await OpenAsync(ct);
        await stream.WriteAsync(new byte[] { 1, 2, 3 }, ct);
        await stream.CompleteWritesAsync(ct);
        Assert.That(await ReadToEndAsync(stream, ct), Is.EqualTo(new byte[] { 1, 2, 3 }));
    }

    [Test]
    public async Task The_agent_reads_everything_after_it_has_closed_its_half(CancellationToken ct)
    {
        var (closed, length) = (new TaskCompletionSource(), new TaskCompletionSource<int>());
        _handler = async (stream, life) =>
        {
            await stream.CompleteWritesAsync(life);
            await closed.Task.WaitAsync(life);
            length.SetResult((await ReadToEndAsync(stream, life)).Length);
        };
        await using (var stream = await OpenAsync(ct))
        {
            Assert.That(await ReadToEndAsync(stream, ct), Is.Empty);
            await stream.WriteAsync(new byte[10_000], ct);
            await stream.CompleteWritesAsync(ct);
        }
        closed.SetResult();
        Assert.That(await length.Task.WaitAsync(ct), Is.EqualTo(10_000));
    }

    [Test]
    [Category("Slow")]
    public async Task A_stalled_reader_stops_its_writer_and_no_other_stream(CancellationToken ct)
    {
        var written = 0L;
        _handler = async (stream, life) =>
        {
            for (var i = 0; i < 1024; i++)
            {
                await stream.WriteAsync(new byte[MiB / 16], life);
                Interlocked.Add(ref written, MiB / 16);
            }
        };
        await using var first = await OpenAsync(ct);
        await using var second = await OpenAsync(ct);
        _handler = EchoAsync;

        await EchoRoundAsync(8 * MiB, ct);

        Assert.That(Interlocked.Read(ref written), Is.LessThan(4 * MiB));
        Assert.That((await ReadToEndAsync(first, ct)).Length, Is.EqualTo(64 * MiB));
    }

    [Test]
    public async Task A_handler_that_does_not_read_stops_the_manager(CancellationToken ct)
    {
        var resume = new TaskCompletionSource();
        _handler = async (stream, life) =>
        {
            await resume.Task.WaitAsync(life);
            await stream.CopyToAsync(Stream.Null, life);
        };
        await using var stalled = await OpenAsync(ct);
        var writing = stalled.WriteAsync(new byte[4 * MiB], ct).AsTask();
        _handler = EchoAsync;

        await EchoRoundAsync(8 * MiB, ct);

        Assert.That(writing.IsCompleted, Is.False);
        resume.SetResult();
        await writing;
    }

    [Test]
    public async Task A_failed_handler_is_an_error_and_not_the_end_of_the_data(CancellationToken ct)
    {
        _handler = async (stream, life) =>
        {
            await stream.ReadExactlyAsync(new byte[1], life);
            throw new InvalidOperationException("a defect");
        };
        await using var stream = await OpenAsync(ct);
        await stream.WriteAsync(new byte[1], ct);
        Assert.That(await FailureOfAsync(ReadToEndAsync(stream, ct)), Is.InstanceOf<IOException>());
    }

    [Test]
    public async Task A_manager_that_leaves_early_is_an_error_for_the_handler(CancellationToken ct)
    {
        var failure = new TaskCompletionSource<Exception?>();
        _handler = async (stream, life) => failure.SetResult(await FailureOfAsync(ReadToEndAsync(stream, life)));
        await (await OpenAsync(ct)).DisposeAsync();
        Assert.That(await failure.Task.WaitAsync(ct), Is.InstanceOf<IOException>());
    }

    [Test]
    public async Task An_agent_that_stops_fails_reads_and_writes(CancellationToken ct)
    {
        await using var stream = await OpenAsync(ct);
        await StopAgentAsync();
        Assert.That(await FailureOfAsync(ReadToEndAsync(stream, ct)), Is.InstanceOf<IOException>());
        Assert.That(await FailureOfAsync(WriteForeverAsync()), Is.InstanceOf<IOException>());

        async Task WriteForeverAsync()
        {
            while (true)
                await stream.WriteAsync(new byte[1], ct);
        }
    }

    [Test]
    [Category("Slow")]
    public async Task A_lost_invitation_is_repeated_and_a_duplicate_is_ignored(CancellationToken ct)
    {
        var outcomes = new Queue<DialBackOutcome>([DialBackOutcome.NoLeader, DialBackOutcome.NoSession, DialBackOutcome.Sent]);
        _invite = id =>
        {
            if (outcomes.TryDequeue(out var outcome))
                return outcome;
            Deliver(id);
            return Deliver(id);
        };
        await EchoRoundAsync(1, ct);
        Assert.That(outcomes, Is.Empty);
    }

    [Test]
    public async Task An_unknown_request_is_refused(CancellationToken ct)
    {
        _handler = null;
        Assert.That((await FailureOfAsync(OpenAsync(ct)))?.Message, Does.Contain("does not support the request"));
    }

    [Test]
    public async Task A_stream_above_the_limit_is_refused_until_one_ends(CancellationToken ct)
    {
        var open = await Task.WhenAll(Enumerable.Range(0, MaxStreams).Select(_ => OpenAsync(ct)));
        Assert.That((await FailureOfAsync(OpenAsync(ct)))?.Message, Does.Contain($"limit of {MaxStreams} open streams"));
        foreach (var stream in open)
            await stream.DisposeAsync();
        await Eventually.Get("a free stream", () => FailureOfAsync(EchoRoundAsync(1, ct)), failure => failure is null);
    }

    [Test]
    [Category("Slow")]
    public async Task Abandoned_streams_end_their_handlers(CancellationToken ct)
    {
        var ended = Channel.CreateUnbounded<Exception?>();
        _handler = async (stream, life) => ended.Writer.TryWrite(await FailureOfAsync(EchoAsync(stream, life)));
        var random = new Random(1);
        for (var i = 0; i < 100; i++)
        {
            await using (var stream = await OpenAsync(ct))
                await stream.WriteAsync(new byte[random.Next(60_000)], ct);
            Assert.That(await ended.Reader.ReadAsync(ct), Is.InstanceOf<IOException>());
        }
    }

    [Test]
    [Category("Slow")]
    public async Task Abandoned_streams_end_handlers_that_only_write([Values] bool startsAfterReset, CancellationToken ct)
    {
        var ended = Channel.CreateUnbounded<Exception?>();
        _handler = async (stream, life) => ended.Writer.TryWrite(await FailureOfAsync(WriteForeverAsync(stream, life)));
        var random = new Random(1);
        for (var i = 0; i < 100; i++)
        {
            await using (var stream = await OpenAsync(ct))
                await stream.ReadExactlyAsync(new byte[startsAfterReset ? 0 : random.Next(2 * MiB)], ct);
            Assert.That(await ended.Reader.ReadAsync(ct), Is.InstanceOf<IOException>());
        }

        async Task WriteForeverAsync(NodeStream stream, CancellationToken life)
        {
            if (startsAfterReset)
                await stream.WaitForCloseAsync(life);
            while (true)
                await stream.WriteAsync(new byte[MiB / 16], life);
        }
    }

    [Test, CancelAfter(30_000)]
    public async Task An_abandoned_stream_ends_a_blocked_handler_with_unread_input(CancellationToken ct)
    {
        var failure = new TaskCompletionSource<Exception?>();
        _handler = async (stream, life) =>
            failure.SetResult(await FailureOfAsync(stream.WriteAsync(new byte[64 * MiB], life).AsTask()));
        await using (var stream = await OpenAsync(ct))
        {
            await stream.WriteAsync(new byte[1], ct);
            await stream.ReadExactlyAsync(new byte[4 * MiB], ct);
        }
        Assert.That(await failure.Task.WaitAsync(ct), Is.InstanceOf<IOException>());
    }

    [Test]
    public async Task Only_the_invited_node_can_connect(CancellationToken ct)
    {
        var invited = new TaskCompletionSource<string>();
        _invite = id =>
        {
            invited.TrySetResult(id);
            return DialBackOutcome.Sent;
        };
        var opening = OpenAsync(ct);
        using var other = _manager.AddNode();
        using var dialer = new StreamDialer(ClusterConnector.ForNode(new LiveIdentity(other), TimeProvider.System), TimeProvider.System);
        var refusal = await FailureOfAsync(dialer.DialAsync(InvitationOf(await invited.Task), ct));
        Assert.That((refusal as HttpRequestException)?.StatusCode, Is.EqualTo(HttpStatusCode.NotFound));
        Assert.That(_manager.Streams!.TryConnectLocally(await invited.Task, other.NodeId, ct), Is.Null);
        Deliver(await invited.Task);
        await (await opening).DisposeAsync();
    }

    private static Task EchoAsync(NodeStream stream, CancellationToken ct) => stream.CopyToAsync(stream, ct);

    private static async Task<byte[]> ReadToEndAsync(Stream stream, CancellationToken ct)
    {
        using var all = new MemoryStream();
        await stream.CopyToAsync(all, ct);
        return all.ToArray();
    }

    private static async Task<Exception?> FailureOfAsync(Task work)
    {
        await work.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return work.Exception?.InnerException ?? (work.IsCanceled ? new OperationCanceledException() : null);
    }

    private async Task EchoRoundAsync(int bytes, CancellationToken ct)
    {
        await using var stream = await OpenAsync(ct);
        var received = ReadToEndAsync(stream, ct);
        await stream.WriteAsync(new byte[bytes], ct);
        await stream.CompleteWritesAsync(ct);
        Assert.That((await received).Length, Is.EqualTo(bytes));
    }

    private Task<NodeStream> OpenAsync(CancellationToken ct) => _manager.Streams!.OpenAsync(_node.NodeId, Request, ct);

    private DialBackMessage InvitationOf(string id) => new() { StreamId = id, Manager = _manager.Address.Authority };

    private DialBackOutcome Deliver(string id)
    {
        _server.QueueDialBack(InvitationOf(id));
        return DialBackOutcome.Sent;
    }

    private async Task StopAgentAsync()
    {
        await _stop.CancelAsync();
        await _serving.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
