using System.IO.Pipelines;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Net.WebSockets;
using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Orchestrator.NodeAgent.Gateway.Proxy;
using Orchestrator.Tests.Support.Gateway.Proxy;
using static Orchestrator.Tests.Support.Gateway.Proxy.ProxyRig;

namespace Orchestrator.Tests.Unit.Gateway.Proxy;

/// <summary>Requests and responses pass unchanged, in every protocol.</summary>
internal sealed class ProxyProtocolsTests
{
    [Test]
    public async Task The_target_keeps_its_spelling_and_may_be_long()
    {
        await using var rig = await StartAsync();
        var task = await rig.ServeAsync();
        string[] targets = ["/a%2Fb/c%252Fd", "/a/../b//c?x=%20+y&&z=[|]", "/?", $"/{new string('x', 20_000)}"];
        foreach (var target in targets)
            await rig.RawGetAsync(target);
        Assert.That(task.Requests.Select(request => request.Target), Is.EqualTo(targets));
    }

    [Test]
    public async Task Bytes_outside_ASCII_pass_in_headers_in_both_directions()
    {
        await using var rig = await StartAsync();
        var bytes = Encoding.Latin1.GetString("naïve-日本"u8);
        var task = await rig.ServeAsync(http =>
        {
            http.Response.Headers.ContentDisposition = $"attachment; filename={bytes}";
            http.Response.Headers.Location = $"/{bytes}";
            return Task.CompletedTask;
        });
        Assert.That(await rig.RawGetAsync("/", $"Cookie: a={bytes}\r\n"), Does.Contain($"filename={bytes}\r\n").And.Contain($"Location: /{bytes}\r\n"));
        Assert.That(task.Headers["Cookie"], Is.EqualTo($"a={bytes}"));
    }

    [TestCase("http", "1.1")]
    [TestCase("https", "2.0")]
    public async Task An_upload_may_be_large_and_take_longer_than_the_timeout(string scheme, string version)
    {
        await using var rig = await StartAsync();
        long received = 0;
        var task = await rig.TaskAsync("shop.1", async http =>
        {
            var buffer = new byte[64 * 1024];
            while (await http.Request.Body.ReadAsync(buffer) is > 0 and var count)
                Interlocked.Add(ref received, count);
            await http.Response.WriteAsync($"{received}");
        });
        rig.Apply(new ProxyConfig { Services = [Service("shop", task.Spec)], Certificates = [Certificate(Host)] });
        var body = new Pipe();
        using var request = Streaming($"{scheme}://{Host}/", version, body, "application/octet-stream");
        var sending = rig.Client.SendAsync(request);
        for (var part = 1; part <= 4; part++)
        {
            await body.Writer.WriteAsync(new byte[10_000_000]);
            await Eventually.True("the part", () => Interlocked.Read(ref received) == part * 10_000_000L);
            await rig.Time.UntilTimerAsync(TimeSpan.FromSeconds(60));
            rig.Time.Advance(TimeSpan.FromSeconds(50));
        }
        await body.Writer.CompleteAsync();
        using var response = await sending;
        Assert.That(await response.Content.ReadAsStringAsync(), Is.EqualTo("40000000"));
    }

    [Test]
    public async Task The_response_of_a_task_that_refuses_an_upload_and_closes_reaches_the_client()
    {
        await using var rig = await StartAsync();
        using var listener = rig.ServeRaw();
        var upload = rig.SendAsync("/", "POST", new string('x', 20_000_000));
        using (var connection = await listener.AcceptSocketAsync())
        {
            await connection.ReceiveAsync(new byte[100]);
            await connection.SendAsync("HTTP/1.1 413 Content Too Large\r\nContent-Length: 9\r\n\r\ntoo large"u8.ToArray());
        }
        Assert.That(await upload, Is.EqualTo("413 too large"));
    }

    [Test]
    public async Task A_client_that_expects_a_100_response_gets_it()
    {
        await using var rig = await StartAsync();
        var task = await rig.ServeAsync(http => http.Request.Body.CopyToAsync(http.Response.Body));
        await using var client = await rig.ConnectAsync();
        await client.WriteAsync("PUT / HTTP/1.1\r\nHost: shop.test\r\nExpect: 100-continue\r\nContent-Length: 4\r\nConnection: close\r\n\r\n"u8.ToArray());
        using var response = new StreamReader(client);
        Assert.That(await response.ReadLineAsync().WaitAsync(Eventually.Patience), Is.EqualTo("HTTP/1.1 100 Continue"));
        await client.WriteAsync("data"u8.ToArray());
        Assert.That(await response.ReadToEndAsync(), Does.Contain("200 OK").And.Contain("data"));
        Assert.That(task.Headers, Does.Not.ContainKey("Expect"));
    }

    [TestCase("DELETE", "204 No Content\r\nContent-Length: 7")]
    [TestCase("POST", "205 Reset Content\r\nContent-Length: 7\r\n\r\nabc")]
    [TestCase("GET", "200 OK\r\nContent-Length: 0\r\nContent-Length: 0")]
    [TestCase("GET", "304 Not Modified\r\nContent-Length: 7")]
    [TestCase("HEAD", "200 OK\r\nContent-Length: 7")]
    [TestCase("HEAD", "200 OK\r\nTransfer-Encoding: chunked")]
    public async Task A_response_without_a_body_keeps_its_status(string method, string head)
    {
        await using var rig = await StartAsync();
        using var listener = rig.ServeRaw();
        var response = rig.SendAsync("/", method);
        using var connection = await listener.AcceptSocketAsync();
        await connection.ReceiveAsync(new byte[4096]);
        await connection.SendAsync(Encoding.ASCII.GetBytes($"HTTP/1.1 {head}\r\n\r\n"));
        Assert.That(await response, Is.EqualTo(head[..3]));
    }

    [Test]
    public async Task A_stream_that_the_task_refuses_is_refused_to_the_caller_whose_library_retries_it([Values] bool isStillSending)
    {
        await using var rig = await StartAsync();
        using var listener = rig.ServeRaw();
        using var request = new HttpRequestMessage(HttpMethod.Post, "/Echo/Call")
        {
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Content = new OneByteContent(firstStaysOpen: isStillSending) { Headers = { ContentType = new("application/grpc") } },
        };
        var call = rig.Client.SendAsync(request);
        var streams = 0;
        using var patience = new CancellationTokenSource(Eventually.Patience);

        // The proxy closes a connection that is idle for a second, so the retry may arrive on another one.
        while (!call.IsCompleted)
        {
            await using var task = new NetworkStream(await listener.AcceptSocketAsync(patience.Token), ownsSocket: true);
            try
            {
                await RefuseThenRespondAsync(task);
                await ((Task)call).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
            catch (IOException) when (streams < 2)
            {
                // Accept the next connection.
            }
        }
        using var response = await call;
        Assert.That(response.StatusCode, Is.EqualTo(HttpStatusCode.OK));
        Assert.That(rig.Report.Attempts.Sum(counters => counters.Failures), Is.Zero);

        // Refuses the first stream that has data, and responds to the next one.
        async Task RefuseThenRespondAsync(Stream task)
        {
            await task.ReadExactlyAsync(new byte[24], patience.Token);
            await task.WriteAsync(new byte[] { 0, 0, 0, 4, 0, 0, 0, 0, 0 }); // SETTINGS
            for (var frame = new byte[9]; streams < 2;)
            {
                await task.ReadExactlyAsync(frame, patience.Token);
                await task.ReadExactlyAsync(new byte[(frame[1] << 8) | frame[2]], patience.Token);
                if (frame is [_, _, 1, 0, ..])
                    await task.WriteAsync(streams++ == 0
                        ? (byte[])[0, 0, 4, 3, 0, .. frame[5..], 0, 0, 0, 7]
                        : [0, 0, 1, 1, 5, .. frame[5..], 0x88]);
            }
        }
    }

    [TestCase("text/event-stream")]
    [TestCase("application/x-ndjson")]
    public async Task A_stream_sends_its_headers_at_once_and_may_be_idle(string type)
    {
        await using var rig = await StartAsync();
        var next = new TaskCompletionSource();
        await rig.ServeAsync(async http =>
        {
            http.Response.ContentType = type;
            await http.Response.Body.FlushAsync();
            await next.Task;
            await http.Response.WriteAsync("data: 1\n\n");
            await TestTask.HangAsync(http);
        });
        using var events = new StreamReader(await rig.Client.GetStreamAsync("/"));
        rig.Time.Advance(TimeSpan.FromDays(1));
        next.SetResult();
        Assert.That(await events.ReadLineAsync(), Is.EqualTo("data: 1"));
    }

    [TestCase("ws", "1.1")]
    [TestCase("wss", "1.1")]
    [TestCase("wss", "2.0")]
    public async Task A_WebSocket_survives_idle_time_and_a_new_configuration(string scheme, string version)
    {
        await using var rig = await StartAsync();
        var task = await rig.TaskAsync("shop.1", EchoWebSocketAsync);
        rig.Apply(new ProxyConfig { Services = [Service("shop", task.Spec)], Certificates = [Certificate(Host)] });
        using var socket = new ClientWebSocket();
        (socket.Options.HttpVersion, socket.Options.HttpVersionPolicy) = (new Version(version), HttpVersionPolicy.RequestVersionExact);
        await socket.ConnectAsync(new Uri($"{scheme}://{Host}/"), rig.Client, default);
        await AssertEchoAsync(socket);
        rig.Time.Advance(TimeSpan.FromDays(1));
        rig.Apply(Service("shop"));
        await AssertEchoAsync(socket);
    }

    [TestCase("http://shop.test")]
    [TestCase("https://shop.test")]
    [TestCase("http://mesh")]
    public async Task A_gRPC_call_is_duplex_and_ends_with_its_trailers(string origin)
    {
        await using var rig = await StartAsync();
        var task = await rig.TaskAsync(
            "shop.1",
            async http =>
            {
                await http.Response.Body.FlushAsync();
                await http.Request.Body.CopyToAsync(http.Response.Body);
                http.Response.AppendTrailer("grpc-status", "13");
            },
            HttpProtocols.Http2, new IPEndPoint(IPAddress.Parse("127.0.0.9"), rig.PortOf(ListenerKind.Mesh)));
        rig.Apply(new ProxyConfig
        {
            Services = [rig.InMesh(Service("shop", task.Spec))], Certificates = [Certificate(Host)],
        });
        var body = new Pipe();
        using var request = Streaming($"{origin}/Echo/Chat", "2.0", body, "application/grpc+proto");
        request.Headers.Add("TE", "trailers");
        using var response = await rig.Client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        using var replies = new StreamReader(await response.Content.ReadAsStreamAsync());
        foreach (var message in new[] { "one", "two" })
        {
            await body.Writer.WriteAsync(Encoding.ASCII.GetBytes($"{message}\n"));
            Assert.That(await replies.ReadLineAsync().WaitAsync(Eventually.Patience), Is.EqualTo(message));
            rig.Time.Advance(TimeSpan.FromHours(1));
        }
        await body.Writer.CompleteAsync();
        await replies.ReadToEndAsync().WaitAsync(Eventually.Patience);
        Assert.That(response.TrailingHeaders.GetValues("grpc-status"), Is.EqualTo(new[] { "13" }));
        Assert.That(task.Headers["TE"], Is.EqualTo("trailers"));
        await Eventually.True("a counted server error", () => rig.Report is { Requests: [{ Statuses: [0, 0, 0, 0, 1] }], Attempts: [{ Failures: 1 }] });
    }

    [Test]
    public async Task HTTP_1_0_is_served_over_TLS()
    {
        await using var rig = await StartAsync();
        var certificate = Certificate(Host);
        rig.Apply(new ProxyConfig { Services = [Service("shop", (await rig.TaskAsync("shop.1")).Spec)], Certificates = [certificate] });
        await using var tls = new SslStream(await rig.ConnectAsync(ListenerKind.Https));
        await tls.AuthenticateAsClientAsync(new SslClientAuthenticationOptions
        {
            TargetHost = Host,
            ApplicationProtocols = [new("http/1.0")],
            RemoteCertificateValidationCallback = (_, presented, _, _) => presented?.Subject == $"CN={Host}",
        });
        await tls.WriteAsync("GET / HTTP/1.0\r\nHost: shop.test\r\n\r\n"u8.ToArray());
        Assert.That(await ReadToEndAsync(tls), Does.EndWith("\r\n\r\nshop.1"));
    }

    [Test]
    public async Task Cleartext_HTTP2_reaches_an_HTTP1_task_and_does_not_count_as_HTTPS()
    {
        await using var rig = await StartAsync();
        var task = await rig.ServeAsync();
        (rig.Client.DefaultRequestVersion, rig.Client.DefaultVersionPolicy) = (HttpVersion.Version20, HttpVersionPolicy.RequestVersionExact);
        Assert.That(await rig.Client.GetStringAsync("/"), Is.EqualTo("shop.1"));
        Assert.That((task.Requests.Single().Protocol, task.Headers["X-Forwarded-Proto"]), Is.EqualTo(("HTTP/1.1", "http")));
    }

    [Test]
    public async Task A_response_that_the_task_cuts_short_is_not_completed_for_the_client()
    {
        await using var rig = await StartAsync();
        var crash = new TaskCompletionSource();
        await rig.ServeAsync(async http =>
        {
            await http.Response.WriteAsync("part\n");
            await crash.Task;
            http.Abort();
        });
        using var body = new StreamReader(await rig.Client.GetStreamAsync("/"));
        await body.ReadLineAsync();
        crash.SetResult();
        await Assert.ThatAsync(body.ReadToEndAsync, Throws.InstanceOf<IOException>());
        await Eventually.True("a counted server error", () => rig.Report.Requests is [{ Statuses: [0, 0, 0, 0, 1] }]);
    }

    internal static async Task EchoWebSocketAsync(HttpContext http)
    {
        if (!http.WebSockets.IsWebSocketRequest)
            return;
        using var socket = await http.WebSockets.AcceptWebSocketAsync();
        var buffer = new byte[16];
        while (await socket.ReceiveAsync(buffer, default) is { CloseStatus: null } message)
            await socket.SendAsync(buffer.AsMemory(0, message.Count), WebSocketMessageType.Text, true, default);
    }

    internal static async Task AssertEchoAsync(WebSocket socket)
    {
        var reply = new byte[4];
        await socket.SendAsync("ping"u8.ToArray(), WebSocketMessageType.Text, true, default);
        await socket.ReceiveAsync(reply, default).WaitAsync(Eventually.Patience);
        Assert.That(Encoding.ASCII.GetString(reply), Is.EqualTo("ping"));
    }

    private static HttpRequestMessage Streaming(string url, string version, Pipe body, string type) => new(HttpMethod.Post, url)
    {
        Version = new Version(version),
        VersionPolicy = HttpVersionPolicy.RequestVersionExact,
        Content = new FlushedContent(body.Reader) { Headers = { ContentType = new(type) } },
    };

    private sealed class FlushedContent(PipeReader body) : HttpContent
    {
        protected override async Task SerializeToStreamAsync(Stream stream, TransportContext? context)
        {
            for (var isLast = false; !isLast;)
            {
                await stream.FlushAsync();
                var read = await body.ReadAsync();
                foreach (var part in read.Buffer)
                    await stream.WriteAsync(part);
                body.AdvanceTo(read.Buffer.End);
                isLast = read.IsCompleted;
            }
        }

        protected override bool TryComputeLength(out long length) => (length = 0) > 0;
    }

    /// <param name="firstStaysOpen">the first attempt's body ends only when its stream is reset</param>
    private sealed class OneByteContent(bool firstStaysOpen) : HttpContent
    {
        private int _attempts;

        protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) =>
            SerializeToStreamAsync(stream, context, CancellationToken.None);

        protected override async Task SerializeToStreamAsync(Stream stream, TransportContext? context, CancellationToken cancellationToken)
        {
            await stream.WriteAsync(new byte[] { 1 }, cancellationToken);
            await stream.FlushAsync(cancellationToken);
            if (firstStaysOpen && _attempts++ == 0)
                await new TaskCompletionSource().Task.WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        protected override bool TryComputeLength(out long length)
        {
            length = 0;
            return false;
        }
    }
}
