using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orchestrator.Core.Access;
using Orchestrator.Core.Security;
using Orchestrator.Core.Transport;
using Orchestrator.Executable.Configuration;

namespace Orchestrator.Executable.DaemonHost;

/// <summary>A bare Kestrel: no configuration files, no environment, no signal handlers of its own.</summary>
internal static class WebServer
{
    /// <summary>Each log or event stream holds one connection.</summary>
    private const long MaxConnections = 2000;

    /// <summary>Bytes of a request that are read ahead of its handler.</summary>
    private const long ConnectionBuffer = 64 * 1024;

    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(2);

    /// <param name="bind">supplies the bound socket of each address; null for Kestrel's default</param>
    /// <param name="isOnlyHttp2">HTTP/2 moves every request to the thread pool, so the sockets need not do so too. This
    /// saves several thread switches for each message</param>
    /// <param name="transport">serves the addresses that it selects, in place of sockets</param>
    public static WebApplication Create(
        ILoggerFactory logging, IAuthenticator authenticator, Action<KestrelServerOptions> listen,
        Func<EndPoint, Socket>? bind = null, bool isOnlyHttp2 = false, IConnectionListenerFactory? transport = null)
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().UseKestrelHttpsConfiguration();
        builder.WebHost.ConfigureKestrel(options =>
        {
            options.AddServerHeader = false;
            options.AllowSynchronousIO = false;
            // Log and session streams may be idle indefinitely.
            options.Limits.MinResponseDataRate = null;
            options.Limits.MinRequestBodyDataRate = null;
            listen(options);
        });
        if (bind is not null)
            builder.Services.Configure<SocketTransportOptions>(options => options.CreateBoundListenSocket = bind);
        if (transport is not null)
            builder.Services.AddSingleton(transport);
        if (isOnlyHttp2)
            builder.Services.Configure<SocketTransportOptions>(options => options.UnsafePreferInlineScheduling = true);
        builder.Services.AddRoutingCore();
        builder.Services.AddAccessControl(authenticator);
        builder.Services.Replace(ServiceDescriptor.Singleton<IHostLifetime, NoLifetime>());
        builder.Services.Replace(ServiceDescriptor.Singleton<IMemoryPoolFactory<byte>, LargeBlockPool>());
        builder.Services.Replace(ServiceDescriptor.Singleton(logging));
        return builder.Build();
    }

    /// <summary>Bounds the cost of slow, idle and very many clients.</summary>
    public static void ApplyLimits(KestrelServerLimits limits)
    {
        limits.MaxConcurrentConnections = MaxConnections;
        limits.MaxRequestBufferSize = ConnectionBuffer;
        limits.MaxRequestLineSize = (int)ConnectionBuffer; // a build's arguments and labels are in its query
        limits.MinRequestBodyDataRate = new MinDataRate(bytesPerSecond: 32 * 1024, TimeSpan.FromSeconds(10));
    }

    /// <summary>For external clients that send credentials: plain HTTP on loopback, otherwise TLS.</summary>
    public static void ListenSecurely(
        this KestrelServerOptions kestrel, IPEndPoint address, WebCertificate certificate) =>
        kestrel.Listen(address, listen =>
        {
            if (IPAddress.IsLoopback(address.Address))
                listen.Protocols = HttpProtocols.Http1;
            else
            {
                listen.Use(new ConnectionLimiter().Wrap);
                listen.UseHttps(new TlsHandshakeCallbackOptions
                {
                    OnConnection = _ => ValueTask.FromResult(certificate.Current()),
                });
            }
        });

    /// <exception cref="OptionException">listening failed; the application has been disposed</exception>
    public static Task StartAsync(this WebApplication application, string errorPrefix) =>
        application.StartAsync(cause => new OptionException($"{errorPrefix}: {cause.Message}"));

    public static async Task StartAsync(this WebApplication application, Func<Exception, Exception> failure)
    {
        try
        {
            await application.StartAsync();
        }
        catch (Exception exception) when (exception is IOException or SocketException)
        {
            await application.DisposeAsync();
            throw failure(exception);
        }
    }

    public static async ValueTask ShutDownAsync(WebApplication application)
    {
        using var limit = new CancellationTokenSource(StopTimeout);
        await application.StopAsync(limit.Token);
        await application.DisposeAsync();
    }

    /// <summary>The URL for clients, with a trailing slash.</summary>
    /// <param name="hostname">replaces a wildcard listen address</param>
    public static string AddressOf(WebApplication application, string hostname)
    {
        var url = new Uri(application.Urls.First());
        return IPAddress.TryParse(url.Host.Trim('[', ']'), out var address)
            && (address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any))
            ? new UriBuilder(url) { Host = hostname }.Uri.AbsoluteUri
            : url.AbsoluteUri;
    }

    /// <summary>The daemon decides when to stop, not the web server.</summary>
    private sealed class NoLifetime : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
