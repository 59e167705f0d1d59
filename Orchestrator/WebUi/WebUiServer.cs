using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Logging;
using Orchestrator.Api;
using Orchestrator.Api.Tokens;
using Orchestrator.Configuration;
using Orchestrator.Infrastructure;
using Orchestrator.Model;
using Orchestrator.Security;

namespace Orchestrator.WebUi;

/// <summary>
/// The page of the cluster, and below <c>/api</c> what of the API it needs. <see cref="PageGate"/> says who gets what.
/// </summary>
internal sealed partial class WebUiServer : IAsyncDisposable
{
    private static readonly TimeSpan StopLimit = TimeSpan.FromSeconds(2);

    private readonly WebApplication? _application;

    private WebUiServer(WebApplication? application) => _application = application;

    /// <exception cref="OptionException">the address that was asked for cannot be listened on</exception>
    public static async Task<WebUiServer> StartAsync(HostContext context, ApiContext api, WebCertificate certificate)
    {
        var options = context.Options;
        if (!options.ServesPage)
            return new WebUiServer(null);
        var address = options.PageAddress ?? new IPEndPoint(IPAddress.Loopback, Defaults.PagePort);
        var application = WebServer.Create(context.Logging, kestrel =>
        {
            WebServer.Limit(kestrel.Limits);
            kestrel.ListenForSecrets(address, certificate);
        });
        var files = new WebUiFiles(options.PageUrl?.AbsolutePath ?? "/");
        application.Use(next => new PageGate(next, api, files, options, context.Time).InvokeAsync);
        ApiApplication.Map(application, api, context.Time);
        new WebUiEndpoints(api, options.SocketPath, context.Time).Map(application);
        var logger = context.Logging.CreateLogger<WebUiServer>();
        try
        {
            await application.StartAsync($"--ui-addr: cannot serve the page on {address}");
        }
        catch (OptionException exception) when (options.PageAddress is null)
        {
            LogNotServed(logger, exception.Message);
            return new WebUiServer(null);
        }
        var served = options.PageUrl?.AbsoluteUri ?? WebServer.AddressOf(application, api.Node.Engine.Hostname);
        api.Page = new WebUiListener(served, () =>
            IPAddress.IsLoopback(address.Address) || options.TlsCertificate is not null
                ? null : certificate.Fingerprint);
        LogServes(logger, served);
        return new WebUiServer(application);
    }

    public async ValueTask DisposeAsync()
    {
        if (_application is null)
            return;
        using var limit = new CancellationTokenSource(StopLimit);
        await _application.StopAsync(limit.Token);
        await _application.DisposeAsync();
    }

    [LoggerMessage(LogLevel.Information, "the page is served on {Address}: swarmnet ui opens it")]
    private static partial void LogServes(ILogger logger, string address);

    [LoggerMessage(LogLevel.Warning, "the page is not served: {Reason}")]
    private static partial void LogNotServed(ILogger logger, string reason);
}
