using System.Collections.Specialized;
using System.Net;
using System.Net.Sockets;
using System.Web;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using static Microsoft.Extensions.Options.Options;

namespace Orchestrator.Client.Contexts;

/// <summary>Receives the browser's redirect from an identity provider on a loopback port (RFC 8252).</summary>
/// <remarks>Kestrel runs without a host, which would handle signals and read settings.</remarks>
internal sealed class RedirectListener : IHttpApplication<HttpContext>, IAsyncDisposable
{
    private const string Route = "/callback";
    private const int MaxRequestBytes = 64 * 1024;

    /// <summary>Browsers open spare connections, and send nothing on them.</summary>
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(2);

    private readonly TaskCompletionSource<NameValueCollection> _query =
        new(TaskCreationOptions.RunContinuationsAsynchronously);

    private readonly KestrelServer _server;
    private volatile string? _state;

    private RedirectListener(int port)
    {
        var options = new KestrelServerOptions { AddServerHeader = false };
        options.Limits.MaxRequestLineSize = options.Limits.MaxRequestHeadersTotalSize = MaxRequestBytes;
        options.Limits.KeepAliveTimeout = options.Limits.RequestHeadersTimeout = RequestTimeout;
        options.Limits.MaxRequestBodySize = 0;
        options.Listen(IPAddress.Loopback, port);
        var logs = NullLoggerFactory.Instance;
        _server = new(Create(options), new SocketTransportFactory(Create(new SocketTransportOptions()), logs), logs);
    }

    public string Url => _server.Features.GetRequiredFeature<IServerAddressesFeature>().Addresses.Single() + Route;

    /// <param name="port">0 for any free one</param>
    public static async Task<RedirectListener> StartAsync(int port, CancellationToken ct)
    {
        var listener = new RedirectListener(port);
        try
        {
            await listener._server.StartAsync(listener, ct); // disposes the server if it fails
            return listener;
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            throw new CliException(
                ExitCode.Failed, $"cannot listen on 127.0.0.1:{port}: {e.GetBaseException().Message}", null,
                "Use another --port, or --device.");
        }
    }

    /// <summary>Call it before the browser opens: earlier requests are refused.</summary>
    /// <returns>the query of the first request that has this state; any local program can send others</returns>
    public Task<NameValueCollection> ReceiveAsync(string state, CancellationToken ct)
    {
        _state = state;
        return _query.Task.WaitAsync(ct);
    }

    /// <summary>Lets the response reach the browser first.</summary>
    public async ValueTask DisposeAsync()
    {
        using var deadline = new CancellationTokenSource(RequestTimeout);
        await _server.StopAsync(deadline.Token);
        _server.Dispose();
    }

    public HttpContext CreateContext(IFeatureCollection contextFeatures) => new DefaultHttpContext(contextFeatures);

    public Task ProcessRequestAsync(HttpContext context)
    {
        var query = HttpUtility.ParseQueryString(context.Request.QueryString.Value ?? "");
        var isLogin = context.Request is { Method: "GET", Path.Value: Route }
            && query["state"] is { } state && state == _state && _query.TrySetResult(query);
        var response = context.Response;
        response.StatusCode = isLogin ? StatusCodes.Status200OK : StatusCodes.Status404NotFound;
        (response.ContentType, response.Headers.CacheControl) = ("text/plain", "no-store");
        response.Headers.Connection = "close";
        return response.WriteAsync(isLogin
            ? "You can close this tab and return to the terminal."
            : "This is not the login that swarmnet is waiting for.");
    }

    public void DisposeContext(HttpContext context, Exception? exception)
    {
    }
}
