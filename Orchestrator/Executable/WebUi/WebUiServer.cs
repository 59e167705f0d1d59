using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.Logging;
using Orchestrator.Core.Access;
using Orchestrator.Core.Logging;
using Orchestrator.Core.Security;
using Orchestrator.Executable.Configuration;
using Orchestrator.Executable.DaemonHost;
using Orchestrator.Manager.Api;
using Orchestrator.Manager.Api.Access;
using Orchestrator.Manager.Api.Audit;
using Orchestrator.Manager.Api.Oidc;
using Orchestrator.Manager.Api.TaskAccess;
using Orchestrator.Manager.Api.WebUi;

namespace Orchestrator.Executable.WebUi;

/// <summary>The web UI listener: static files, commands, and the API under <c>/api</c>.</summary>
internal sealed partial class WebUiServer(WebApplication? application) : IAsyncDisposable
{
    /// <param name="defaultAddress">applies without <c>--ui-addr</c>; the daemon runs even if it is in use</param>
    /// <exception cref="OptionException">the configured address cannot be listened on</exception>
    public static async Task<WebUiServer> StartAsync(
        HostContext context, ApiContext api, WebCertificate certificate, IPEndPoint? defaultAddress = null)
    {
        var options = context.Options;
        if (!options.ServesWebUi)
            return new WebUiServer(null);
        var address = options.WebUiAddress ?? defaultAddress ?? new IPEndPoint(IPAddress.Loopback, Defaults.WebUiPort);
        var application = Create(context, api, kestrel =>
        {
            WebServer.ApplyLimits(kestrel.Limits);
            kestrel.ListenSecurely(address, certificate);
        });
        var logger = context.Logging.For("WebUi.WebUiServer");
        try
        {
            await application.StartAsync($"--ui-addr: cannot serve the web UI on {address}");
        }
        catch (OptionException exception) when (options.WebUiAddress is null)
        {
            LogNotServed(logger, exception.Message);
            api.WebUiError = exception.Message;
            return new WebUiServer(null);
        }
        var served = options.WebUiUrl?.AbsoluteUri ?? WebServer.AddressOf(application, api.Node.Engine.Hostname);
        api.WebUi = new WebUiListener(served, () =>
            IPAddress.IsLoopback(address.Address) || options.TlsCertificate is not null
                ? null : certificate.Fingerprint);
        LogListening(logger, served);
        return new WebUiServer(application);
    }

    /// <summary>Builds the pipeline and the routes without starting to listen.</summary>
    public static WebApplication Create(HostContext context, ApiContext api, Action<KestrelServerOptions> listen)
    {
        var basePath = context.Options.WebUiUrl?.AbsolutePath ?? "/";
        var files = new FileEndpoints(new WebUiFiles(basePath));
        var application = WebServer.Create(context.Logging, new WebUiAuthenticator(api, files), listen);
        application.Use(next => new BrowserGuard(next, api, context.Options).InvokeAsync);
        application.Use(next => new AuditRecorder(next, api).InvokeAsync);
        application.Use(NamespacePrefix.RemoveAsync);
        application.UseAccessControl();
        // Only sign-ins and requests with a bearer token reach the API's middleware; static files do not need it.
        application.UseWhen(http => http.Features.Get<WebUiToken>() is not null || http.IsFromUser()
            || SignInEndpoints.Handles(http), branch =>
        {
            branch.Use(next => new CredentialMonitor(next, api).InvokeAsync);
            branch.Use(next => new RevocationMonitor(next, api, context.Time).InvokeAsync);
            ApiApplication.UseRequestMiddleware(branch, api);
            ApiApplication.UseReadBarrier(branch, api);
        });
        files.Map(application);
        new SessionEndpoint(api, basePath).Map(application);
        new CommandEndpoint(context.Options.SocketPath, context.Time).Map(application);
        ApiApplication.MapRoutes(application.MapGroup("/api"), api, context.Time);
        new TaskAccessEndpoints(api).MapHttp2Exec(application.MapGroup("/api"));
        return application;
    }

    public ValueTask DisposeAsync() => application is null ? default : WebServer.ShutDownAsync(application);

    [LoggerMessage(LogLevel.Information, "the web UI is served on {Address}: run swarmnet ui to open it")]
    private static partial void LogListening(ILogger logger, string address);

    [LoggerMessage(LogLevel.Warning, "the web UI is not served: {Reason}")]
    private static partial void LogNotServed(ILogger logger, string reason);
}
