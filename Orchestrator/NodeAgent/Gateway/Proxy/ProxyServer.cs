using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Orchestrator.NodeAgent.Gateway.Proxy.Connections;
using Orchestrator.NodeAgent.Gateway.Proxy.Matching;
using Orchestrator.NodeAgent.Gateway.Proxy.Reporting;
using Orchestrator.NodeAgent.Gateway.Proxy.Upstreams;
using Yarp.ReverseProxy.Forwarder;

namespace Orchestrator.NodeAgent.Gateway.Proxy;

/// <summary>Kestrel and YARP's forwarder on the proxy's listeners, without ASP.NET's hosting layer.</summary>
internal sealed class ProxyServer : IAsyncDisposable
{
    private const int BufferBytes = 256 * 1024;

    private static readonly SslApplicationProtocol Http10 = new("http/1.0");

    private readonly ImmutableArray<(ListenerKind Kind, Socket Socket)> _listeners;
    private readonly ProxyState _state;
    private readonly ProxyLimits _limits;
    private readonly TimeProvider _time;
    private readonly FallbackCertificate _fallback;

    /// <summary>Separate, so that outside clients cannot use up the connections of the mesh.</summary>
    private readonly ConnectionAdmission _gateway;
    private readonly ConnectionAdmission _mesh;
    private readonly WebApplication _services;
    private readonly IServer _server;

    /// <param name="listeners">bound sockets, which the server owns from now on</param>
    public ProxyServer(
        ImmutableArray<(ListenerKind Kind, Socket Socket)> listeners, ProxyState state, ProxyLimits limits,
        TimeProvider time)
    {
        (_listeners, _state, _limits, _time) = (listeners, state, limits, time);
        (_gateway, _mesh) = (new(state, limits, time), new(state, limits, time));
        _fallback = new FallbackCertificate(time);
        Held = new HeldRequests(limits, time);
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions { ContentRootPath = "/" });
        builder.WebHost.UseKestrelCore().ConfigureKestrel(Configure);
        builder.Services.Configure<SocketTransportOptions>(transport =>
        {
            transport.CreateBoundListenSocket =
                address => listeners.Single(listener => address.Equals(listener.Socket.LocalEndPoint)).Socket;
            transport.Backlog = 4096;
            transport.MaxReadBufferSize = BufferBytes;
            // Saves a system call for each read, and costs an idle connection 4 KiB.
            transport.WaitForDataBeforeAllocatingBuffer = false;
        });
        builder.Services.AddHttpForwarder();
        _services = builder.Build();
        _server = _services.Services.GetRequiredService<IServer>();
    }

    public HeldRequests Held { get; }

    public Task StartAsync(AccessLogWriter? log)
    {
        var forwarder = new RetryingForwarder(_services.Services.GetRequiredService<IHttpForwarder>(), Held);
        return _server.StartAsync(new ProxyApplication(_state, forwarder, log, _limits, _time), default);
    }

    public ProxyReport Respond(ProxyRequest request)
    {
        if (request.Config is { } config)
            _state.Apply(config);
        _state.Health.SetContact(request.Contact);
        return _state.Report(request) with { Connections = _gateway.Count + _mesh.Count };
    }

    /// <summary>Stops listening, and completes when all connections have closed or the drain time is over.</summary>
    public async Task DrainAsync()
    {
        _state.IsDraining = true;
        foreach (var (_, socket) in _listeners)
            socket.Dispose();

        // Closing a keep-alive connection without notice loses the request that its client sends at that moment.
        await Task.Delay(_limits.IdleDrainTime, _time);
        using var deadline = new CancellationTokenSource(_limits.DrainTime, _time);
        await _server.StopAsync(deadline.Token);
    }

    public ValueTask DisposeAsync() => _services.DisposeAsync();

    private void Configure(KestrelServerOptions kestrel)
    {
        kestrel.AddServerHeader = false;
        kestrel.AllowAlternateSchemes = true; // see CleartextHttp2
        // Latin-1 maps every byte to itself, so header values pass unchanged.
        kestrel.RequestHeaderEncodingSelector = kestrel.ResponseHeaderEncodingSelector = static _ => Encoding.Latin1;
        var limits = kestrel.Limits;
        limits.MaxRequestBodySize = null;
        limits.MaxRequestBufferSize = BufferBytes;
        limits.MaxRequestLineSize = ProxyLimits.RequestLineBytes;
        limits.MaxRequestHeadersTotalSize = limits.Http2.MaxRequestHeaderFieldSize = ProxyLimits.HeaderBytes;
        limits.MaxRequestHeaderCount = ProxyLimits.HeaderCount;
        limits.Http2.MaxStreamsPerConnection = ProxyLimits.StreamsPerConnection;
        limits.Http2.InitialStreamWindowSize = RequestHold.MaxBufferedBytes;
        limits.Http2.InitialConnectionWindowSize = 8 * limits.Http2.InitialStreamWindowSize; // for stalled uploads
        limits.RequestHeadersTimeout = _limits.HeadersTimeout;
        limits.KeepAliveTimeout = _limits.KeepAliveTimeout;
        limits.MinRequestBodyDataRate = null; // RequestDeadline limits idle time instead, which suits streams too
        limits.MinResponseDataRate = new MinDataRate(bytesPerSecond: 240, TimeSpan.FromSeconds(60));
        var http10 = new Http10Requests(_limits, _time);
        foreach (var (kind, socket) in _listeners)
            kestrel.Listen((IPEndPoint)socket.LocalEndPoint!, listen =>
            {
                listen.Protocols = HttpProtocols.Http1AndHttp2;
                var admission = kind == ListenerKind.Mesh ? _mesh : _gateway;
                listen.Use(next => connection => admission.RunAsync(connection, kind, next));
                listen.Use(next => connection => ClientOutput.ToSocketAsync(connection, next));
                if (kind == ListenerKind.Https)
                    listen.UseHttps(new TlsHandshakeCallbackOptions
                    {
                        HandshakeTimeout = _limits.HeadersTimeout,
                        OnConnection = hello => ValueTask.FromResult(TlsOptionsFor(hello.ClientHelloInfo.ServerName)),
                    }).Use(next => connection => ClientOutput.ToTlsAsync(connection, next));
                listen.Use(next => connection => http10.RunAsync(connection, next));
            });
    }

    private SslServerAuthenticationOptions TlsOptionsFor(string serverName) => new()
    {
        ApplicationProtocols = [SslApplicationProtocol.Http2, SslApplicationProtocol.Http11, Http10],
        ServerCertificateContext = _state.Table.Certificates.Find(serverName)
            ?? _fallback.Find(serverName, _state.Table)
            ?? throw new IOException("no certificate for the requested name"),
    };
}
