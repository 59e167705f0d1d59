using System.Net.Sockets;
using System.Net.WebSockets;
using Microsoft.AspNetCore.Http;
using Orchestrator.NodeAgent.Gateway.Proxy;
using Orchestrator.Tests.Support.Gateway.Proxy;
using static Orchestrator.Tests.Support.Gateway.Proxy.ProxyRig;

namespace Orchestrator.Tests.Unit.Gateway.Proxy;

/// <summary>Invalid and slow clients are refused while others are served.</summary>
internal sealed class ProxyLimitsTests
{
    private const string Post = $"POST / HTTP/1.1\r\nHost: {Host}\r\n";
    private const string Smuggled = $"GET /smuggled HTTP/1.1\r\nHost: {Host}\r\n\r\n";

    [TestCase("Content-Length: 5\r\nTransfer-Encoding: chunked")]
    [TestCase("Content-Length: 5\r\nContent-Length: 6")]
    [TestCase("Content-Length: 5, 6")]
    [TestCase("Content-Length: -5")]
    [TestCase("Transfer-Encoding: gzip, chunked")]
    [TestCase("Transfer-Encoding: chunked\r\nTransfer-Encoding: identity")]
    [TestCase("Transfer-Encoding : chunked")]
    [TestCase("Transfer-Encoding:\r\n chunked")]
    [TestCase("Host: other.test")]
    public async Task An_ambiguous_request_is_refused_and_ends_its_connection(string headers)
    {
        await using var rig = await StartAsync();
        var task = await rig.ServeAsync();
        Assert.That(await rig.RawAsync($"{Post}{headers}\r\n\r\n0\r\n\r\n{Smuggled}"), Does.StartWith("HTTP/1.1 400"));
        Assert.That(task.Requests, Is.Empty);
        Assert.That(await rig.SendAsync(), Is.EqualTo("200 shop.1"));
    }

    [TestCase("zz\r\n")]
    [TestCase("2;\nxx\r\n0\r\n\r\n")]
    public async Task An_invalid_chunk_is_refused_and_does_not_count_against_the_task(string body)
    {
        await using var rig = await StartAsync();
        var task = await rig.ServeAsync(http => http.Request.Body.CopyToAsync(Stream.Null));
        Assert.That(await rig.RawAsync($"{Post}Transfer-Encoding: chunked\r\n\r\n{body}{Smuggled}"), Does.StartWith("HTTP/1.1 400"));
        Assert.That(task.Requests.Select(request => request.Target), Does.Not.Contain("/smuggled"));
        Assert.That(rig.Report.Attempts, Is.Empty);
    }

    [Test]
    public async Task Oversized_targets_and_headers_are_refused()
    {
        await using var rig = await StartAsync();
        var task = await rig.ServeAsync();
        Assert.That(await rig.RawGetAsync("/" + new string('x', ProxyLimits.RequestLineBytes)), Does.StartWith("HTTP/1.1 414"));
        Assert.That(await rig.RawGetAsync("/", $"Cookie: {new string('x', ProxyLimits.HeaderBytes)}\r\n"), Does.StartWith("HTTP/1.1 431"));
        Assert.That(await rig.RawGetAsync("/", string.Concat(Enumerable.Repeat("A: b\r\n", ProxyLimits.HeaderCount))), Does.StartWith("HTTP/1.1 431"));
        Assert.That(task.Requests, Is.Empty);
        Assert.That(await rig.RawGetAsync("/", $"Cookie: {new string('x', 60_000)}\r\n"), Does.StartWith("HTTP/1.1 200"));
    }

    [Test]
    public async Task Silent_connections_unfinished_headers_and_unfinished_handshakes_time_out()
    {
        // Kestrel's timers use the system's clock.
        var limits = new ProxyLimits { HeadersTimeout = TimeSpan.FromSeconds(1) };
        await using var rig = await StartAsync(limits);
        await rig.ServeAsync();
        var (headers, handshake) = (rig.RawAsync(Post), rig.RawAsync("\x16\x03\x01", ListenerKind.Https));
        Assert.That(await headers, Does.StartWith("HTTP/1.1 408"));
        Assert.That(await handshake, Is.Empty);
        var silent = rig.RawAsync("");
        await rig.Time.UntilTimerAsync(limits.HeadersTimeout);
        rig.Time.Advance(limits.HeadersTimeout);
        Assert.That(await silent, Is.Empty);
    }

    [Test]
    [Category("Slow")]
    public async Task A_stalled_upload_times_out_and_does_not_count_against_the_task()
    {
        var limits = new ProxyLimits { BodyIdleTimeout = TimeSpan.FromSeconds(7) };
        await using var rig = await StartAsync(limits);
        var partArrived = new TaskCompletionSource();
        await rig.ServeAsync(async http =>
        {
            if (await http.Request.Body.ReadAsync(new byte[1]) == 0)
                return;
            partArrived.SetResult();
            await TestTask.HangAsync(http);
        });
        var upload = rig.RawAsync($"{Post}Transfer-Encoding: chunked\r\n\r\n1\r\nx\r\n");
        await partArrived.Task.WaitAsync(Eventually.Patience);
        Assert.That(await rig.SendAsync(), Is.EqualTo("200"));
        await rig.Time.UntilTimerAsync(limits.BodyIdleTimeout);
        rig.Time.Advance(limits.BodyIdleTimeout);
        Assert.That(await upload, Does.StartWith("HTTP/1.1 408"));
        Assert.That(rig.Report.Attempts.Single().Failures, Is.Zero);
    }

    [Test]
    public async Task Slow_clients_make_room_for_new_ones()
    {
        await using var rig = await StartAsync(new ProxyLimits { PendingConnections = 3, HeadersTimeout = TimeSpan.FromHours(1) });
        await rig.ServeAsync();
        Assert.That(await rig.SendAsync(), Is.EqualTo("200 shop.1"));
        var slow = new List<Task<string>>();
        for (var count = 1; count <= 3; count++)
        {
            slow.Add(rig.RawAsync(Post));
            await Eventually.True("the connection", () => rig.Report.Connections == count + 1);
        }
        Assert.That(await rig.RawGetAsync("/"), Does.StartWith("HTTP/1.1 200"));
        Assert.That(await slow[0], Is.Empty);
        Assert.That(slow.Skip(1).Select(connection => connection.IsCompleted), Is.All.False);
        await Eventually.True("the keep-alive connection and two slow ones", () => rig.Report.Connections == 3);
    }

    [Test]
    public async Task Connections_are_limited_for_each_client_and_in_total()
    {
        await using var rig = await StartAsync(new ProxyLimits { ConnectionsPerClient = 2, Connections = 3 });
        await rig.ServeAsync();
        await using NetworkStream one = await rig.ConnectAsync(), two = await rig.ConnectAsync();
        await Eventually.True("two connections", () => rig.Report.Connections == 2);
        Assert.That(await rig.RawAsync(""), Is.Empty);
        Assert.That(await rig.RawGetAsync("/", from: "127.0.0.2"), Does.StartWith("HTTP/1.1 200"));
        await Eventually.True("two connections", () => rig.Report.Connections == 2);
        await using var three = await rig.ConnectAsync(from: "127.0.0.2");
        await Eventually.True("three connections", () => rig.Report.Connections == 3);
        Assert.That(await rig.RawAsync("", from: "127.0.0.3"), Is.Empty);
        Assert.That(await rig.SendAsync("http://mesh/"), Is.EqualTo("503 no task is ready"), "the mesh counts on its own");
    }

    [Test]
    public async Task A_draining_proxy_stops_listening_announces_each_close_and_waits_for_WebSockets()
    {
        var limits = new ProxyLimits();
        await using var rig = await StartAsync(limits);
        await rig.ServeAsync(ProxyProtocolsTests.EchoWebSocketAsync);
        using var socket = new ClientWebSocket();
        await socket.ConnectAsync(new Uri($"ws://{Host}/"), rig.Client, default);
        await rig.SendAsync();

        var draining = rig.Server.DrainAsync();
        using var last = await rig.ResponseAsync();
        Assert.That((last.IsSuccessStatusCode, last.Headers.ConnectionClose, rig.Report.IsDraining), Is.EqualTo((true, true, true)));
        rig.Time.Advance(limits.IdleDrainTime);
        await rig.Time.UntilTimerAsync(limits.DrainTime);
        await ProxyProtocolsTests.AssertEchoAsync(socket);
        Assert.That(draining.IsCompleted, Is.False);
        socket.Abort();
        await draining.WaitAsync(Eventually.Patience);
    }

    [Test]
    public async Task A_task_that_leaves_finishes_its_request_and_then_has_no_connections()
    {
        await using var rig = await StartAsync();
        var finish = new TaskCompletionSource();
        var task = await rig.ServeAsync(async http =>
        {
            await (http.Request.Path == "/slow" ? finish.Task : Task.CompletedTask);
            await http.Response.WriteAsync("done");
        });
        var slow = rig.SendAsync("/slow");
        await task.ReceivedAsync(1);
        await rig.SendAsync();
        rig.Apply(Service("shop"));
        await Eventually.True("only the busy connection", () => task.Connections == 1);
        Assert.That(await rig.SendAsync(), Is.EqualTo("503 no task is ready"));
        finish.SetResult();
        Assert.That(await slow, Is.EqualTo("200 done"));
        await Eventually.True("no connection", () => task.Connections == 0);
    }
}
