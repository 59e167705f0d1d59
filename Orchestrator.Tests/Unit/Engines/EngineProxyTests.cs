using System.Net.Sockets;
using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.Core.Images;
using Orchestrator.Executable.DaemonHost;
using Orchestrator.Manager.Api;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Tests.Unit.Engines;

/// <summary>Raw bytes between a client and a scripted engine with API 1.41, on a host outside a cluster.</summary>
public sealed class EngineProxyTests
{
    private const string Upgraded = "HTTP/1.1 101 UPGRADED\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n";
    private const string ExecStart = "POST /v1.50/exec/1/start HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: tcp\r\nContent-Length: 2\r\n\r\n{}";

    [Test]
    public async Task An_upgraded_request_with_a_body_passes_half_close_on()
    {
        await using var rig = await Rig.StartAsync();
        await using var client = await rig.SendAsync(ExecStart);
        var (head, engine) = await rig.AcceptAsync();
        Assert.That(head, Does.StartWith("POST /v1.41/exec/1/start ").And.Contain("Upgrade: tcp"));
        await ReadUntilAsync(engine, "{}");
        await WriteAsync(engine, Upgraded);
        Assert.That(await ReadUntilAsync(client, "\r\n\r\n"), Does.StartWith("HTTP/1.1 101 "));

        await WriteAsync(client, "input");
        client.Socket.Shutdown(SocketShutdown.Send);
        Assert.That(await ReadUntilAsync(engine, null), Is.EqualTo("input"));
        var output = new string('x', 1 << 20);
        var reading = ReadUntilAsync(client, null);
        await WriteAsync(engine, output);
        await engine.DisposeAsync();

        Assert.That(await reading, Is.EqualTo(output));
    }

    [TestCase("/session")]
    [TestCase("/build")]
    public async Task Repeated_and_UTF8_headers_pass_unchanged(string path)
    {
        const string Repeated = "X-Method: /a\r\nX-Method: /b, /c\r\n";
        await using var rig = await Rig.StartAsync();
        await using var client = await rig.SendAsync(
            $"POST {path} HTTP/1.1\r\nHost: x\r\n{Repeated}X-Name: é\r\nContent-Length: 0\r\n\r\n");
        var (head, engine) = await rig.AcceptAsync();
        Assert.That(Encoding.UTF8.GetString(Encoding.Latin1.GetBytes(head)), Does.Contain(Repeated).And.Contain("X-Name: é"));
        await WriteAsync(engine, $"HTTP/1.1 200 OK\r\n{Repeated}\r\n");
        Assert.That(await ReadUntilAsync(client, "\r\n\r\n"), Does.Contain(Repeated));
    }

    [Test]
    public async Task Long_build_arguments_reach_the_engine()
    {
        var target = $"/build?buildargs={new string('a', 10_000)}";
        await using var rig = await Rig.StartAsync();
        await using var client = await rig.SendAsync($"POST {target} HTTP/1.1\r\nHost: x\r\nContent-Length: 0\r\n\r\n");
        Assert.That((await rig.AcceptAsync()).Head, Does.Contain(target));
    }

    [Test]
    public async Task The_end_of_output_closes_an_upgraded_connection_whose_input_is_still_open()
    {
        await using var rig = await Rig.StartAsync();
        await using var client = await rig.SendAsync(ExecStart);
        var (_, engine) = await rig.AcceptAsync();
        await ReadUntilAsync(engine, "{}");
        await WriteAsync(engine, Upgraded + "output");
        await engine.DisposeAsync();
        Assert.That(await ReadUntilAsync(client, null), Does.EndWith("\r\n\r\noutput"));
    }

    [Test]
    public async Task A_refused_upgrade_leaves_the_connection_with_swarmnet()
    {
        await using var rig = await Rig.StartAsync();
        await using var client = await rig.SendAsync(ExecStart);
        await WriteAsync((await rig.AcceptAsync()).Engine, "HTTP/1.1 404 Not Found\r\nContent-Length: 4\r\n\r\ngone");
        Assert.That(await ReadUntilAsync(client, "gone"), Does.StartWith("HTTP/1.1 404 "));
        await WriteAsync(client, "GET /_ping HTTP/1.1\r\nHost: x\r\n\r\n");
        Assert.That(await ReadUntilAsync(client, "\r\n\r\n"), Does.Contain("Server: swarmnet"));
    }

    [Test]
    public async Task A_half_closed_client_gets_its_response_and_a_closed_one_frees_the_engines_connection()
    {
        await using var rig = await Rig.StartAsync();
        await using var client = await rig.SendAsync("GET /containers/1/logs?follow=1 HTTP/1.1\r\nHost: x\r\n\r\n");
        client.Socket.Shutdown(SocketShutdown.Send);
        var (_, engine) = await rig.AcceptAsync();
        await WriteAsync(engine, "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n");
        await ReadUntilAsync(client, "\r\n\r\n"); // the head comes before any body, which `docker run` needs of `wait`
        await WriteAsync(engine, "4\r\nline\r\n");
        await ReadUntilAsync(client, "line");

        await client.DisposeAsync();

        Assert.That(await ReadUntilAsync(engine, null), Is.Empty);
    }

    [Test]
    public async Task A_truncated_response_does_not_look_complete()
    {
        await using var rig = await Rig.StartAsync();
        await using var client = await rig.SendAsync("GET /containers/1/archive HTTP/1.1\r\nHost: x\r\n\r\n");
        var (_, engine) = await rig.AcceptAsync();
        await WriteAsync(engine, "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n4\r\npart\r\n");
        await ReadUntilAsync(client, "part");
        await engine.DisposeAsync();
        Assert.That(await ReadUntilAsync(client, null), Does.Not.Contain("0\r\n\r\n"));
    }

    [TestCase("/volumes/prune", "{}", "would also delete all unused named volumes")]
    [TestCase("/containers/create", """{"HostConfig":{"Mounts":[{"VolumeOptions":{"Subpath":"a"}}]}}""", "volume-subpath requires API 1.45")]
    public async Task A_request_that_an_older_engine_would_misread_is_refused(string path, string body, string reason)
    {
        await using var rig = await Rig.StartAsync();
        await using var client = await rig.SendAsync($"POST /v1.50{path} HTTP/1.1\r\nHost: x\r\nContent-Length: {body.Length}\r\n\r\n{body}");
        await rig.AnswerPingAsync();
        Assert.That(await ReadUntilAsync(client, "}\n"), Does.StartWith("HTTP/1.1 400 ").And.Contain(reason));
    }

    [Test]
    public async Task An_engine_socket_that_leads_back_to_swarmnet_is_an_error()
    {
        await using var rig = await Rig.StartAsync();
        rig.Node.EngineSocket = rig.ApiPath;
        await using var client = await rig.SendAsync("GET /containers/json HTTP/1.1\r\nHost: x\r\n\r\n");
        Assert.That(await ReadUntilAsync(client, "}\n"), Does.Contain("is served by swarmnet"));
    }

    private static async Task WriteAsync(NetworkStream stream, string text) => await stream.WriteAsync(Encoding.UTF8.GetBytes(text));

    /// <param name="end">null reads until the peer closes</param>
    private static async Task<string> ReadUntilAsync(NetworkStream stream, string? end)
    {
        using var patience = new CancellationTokenSource(Eventually.Patience);
        var (text, buffer) = (new StringBuilder(), new byte[end is null ? 65536 : 1]);
        while (end is null || !text.ToString().EndsWith(end, StringComparison.Ordinal))
        {
            var count = await stream.ReadAsync(buffer, patience.Token);
            if (count == 0)
                return end is null ? text.ToString() : throw new AssertionException($"closed after: {text}");
            text.Append(Encoding.Latin1.GetString(buffer, 0, count));
        }
        return text.ToString();
    }

    private sealed class Rig : IAsyncDisposable
    {
        private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("proxy");
        private readonly Socket _engine = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        private readonly RegistryClient _registries = new(new InsecureRegistries(), TimeProvider.System);
        private readonly List<NetworkStream> _accepted = [];
        private readonly ApiContext _context;
        private readonly WebApplication _app;

        private Rig()
        {
            Node.EngineSocket = Path.Combine(_directory.FullName, "engine");
            _engine.Bind(new UnixDomainSocketEndPoint(Node.EngineSocket));
            _engine.Listen();
            _context = new ApiContext(Node, _registries);
            _app = WebServer.Create(NullLoggerFactory.Instance, new ApiAuthenticator(_context), kestrel =>
            {
                WebServer.ApplyLimits(kestrel.Limits);
                kestrel.ListenUnixSocket(ApiPath, options => options.Use(RawConnection.Middleware(ApiSocketKind.Daemon, TimeProvider.System)));
            });
            ApiApplication.Map(_app, _context, TimeProvider.System);
        }

        public FakeNode Node { get; } = new();

        public string ApiPath => Path.Combine(_directory.FullName, "api");

        public static async Task<Rig> StartAsync()
        {
            var rig = new Rig();
            await rig._app.StartAsync();
            return rig;
        }

        public async Task<NetworkStream> SendAsync(string request)
        {
            var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
            await socket.ConnectAsync(new UnixDomainSocketEndPoint(ApiPath));
            var stream = new NetworkStream(socket, ownsSocket: true);
            await WriteAsync(stream, request);
            return stream;
        }

        public async Task AnswerPingAsync() => await WriteAsync(
            (await NextAsync()).Engine, "HTTP/1.1 200 OK\r\nApi-Version: 1.41\r\nConnection: close\r\nContent-Length: 0\r\n\r\n");

        /// <summary>The request that follows the ping.</summary>
        public async Task<(string Head, NetworkStream Engine)> AcceptAsync()
        {
            await AnswerPingAsync();
            return await NextAsync();
        }

        public async ValueTask DisposeAsync()
        {
            foreach (var stream in _accepted)
                await stream.DisposeAsync();
            await _app.DisposeAsync();
            _context.Dispose();
            _registries.Dispose();
            _engine.Dispose();
            _directory.Delete(recursive: true);
        }

        private async Task<(string Head, NetworkStream Engine)> NextAsync()
        {
            var stream = new NetworkStream(await _engine.AcceptAsync().WaitAsync(Eventually.Patience), ownsSocket: true);
            _accepted.Add(stream);
            return (await ReadUntilAsync(stream, "\r\n\r\n"), stream);
        }
    }
}
