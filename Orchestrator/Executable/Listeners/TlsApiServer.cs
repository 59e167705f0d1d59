using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.Extensions.Logging;
using Orchestrator.Core.Logging;
using Orchestrator.Core.Security;
using Orchestrator.Core.Transport;
using Orchestrator.Executable.DaemonHost;
using Orchestrator.Manager.Api;
using Orchestrator.Manager.Api.Access;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Executable.Listeners;

/// <summary>The API over TLS. A separate application, so remote clients cannot exhaust the socket's limits.</summary>
internal sealed partial class TlsApiServer(WebApplication? application) : IAsyncDisposable
{
    /// <summary>For the handshake, and again for a request's headers.</summary>
    private static readonly TimeSpan HeadersTimeout = TimeSpan.FromSeconds(10);

    /// <summary>Also applies between the handshake and the first request.</summary>
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(20);

    /// <summary>Listens on the addresses of the daemon's own setting, if it has any.</summary>
    /// <exception cref="Configuration.OptionException">an address cannot be listened on</exception>
    public static async Task<TlsApiServer> StartAsync(HostContext context, ApiContext api, WebCertificate fallback)
    {
        if (context.Options.TlsHosts.IsEmpty)
            return new TlsApiServer(null);
        api.HasOwnTlsListener = true;
        return await StartAsync(context, api, fallback, "--host: cannot serve the API over TLS", (kestrel, configure) =>
        {
            foreach (var address in context.Options.TlsHosts)
                kestrel.Listen(address, configure);
        });
    }

    /// <summary>Listens on all of the host's addresses.</summary>
    /// <exception cref="Configuration.OptionException">the port cannot be listened on</exception>
    public static Task<TlsApiServer> StartAsync(
        HostContext context, ApiContext api, WebCertificate fallback, int port) => StartAsync(
        context, api, fallback, $"cannot serve the API over TLS on port {port}",
        (kestrel, configure) => kestrel.ListenAnyIP(port, configure));

    public ValueTask DisposeAsync() => application is null ? default : WebServer.ShutDownAsync(application);

    private static async Task<TlsApiServer> StartAsync(
        HostContext context, ApiContext api, WebCertificate fallback, string errorPrefix,
        Action<KestrelServerOptions, Action<ListenOptions>> bind)
    {
        var certificates = new ApiCertificates(api, fallback);
        var connections = new ConnectionLimiter();
        var application = WebServer.Create(context.Logging, new RemoteAuthenticator(api), kestrel =>
        {
            WebServer.ApplyLimits(kestrel.Limits);
            kestrel.Limits.RequestHeadersTimeout = HeadersTimeout;
            kestrel.Limits.KeepAliveTimeout = IdleTimeout;
            bind(kestrel, listen =>
            {
                listen.Protocols = HttpProtocols.Http1;
                listen.Use(connections.Wrap);
                listen.UseHttps(new TlsHandshakeCallbackOptions
                {
                    HandshakeTimeout = HeadersTimeout,
                    OnConnection = client => new(certificates.For(client.Connection.LocalEndPoint)),
                });
                listen.Use(RawConnection.Middleware(ApiSocketKind.Daemon, context.Time));
            });
        });
        application.Use(CloseUnlessAuthenticated);
        ApiApplication.Map(application, api, context.Time);
        await application.StartAsync(errorPrefix);
        api.TlsPort = new Uri(application.Urls.First()).Port;
        var logger = context.Logging.For("Hosting.TlsApiServer");
        foreach (var address in application.Urls)
            LogListening(logger, address);
        return new TlsApiServer(application);
    }

    private static Task CloseUnlessAuthenticated(HttpContext http, RequestDelegate next)
    {
        http.Response.OnStarting(static state =>
        {
            if (state is HttpContext request && !request.IsFromUser())
                request.Response.Headers.Connection = "close";
            return Task.CompletedTask;
        }, http);
        return next(http);
    }

    [LoggerMessage(LogLevel.Information, "the API is served over TLS on {Address}")]
    private static partial void LogListening(ILogger logger, string address);
}
