using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.Core.Logging;
using Orchestrator.Core.Security;
using Orchestrator.Executable.Configuration;
using Orchestrator.Executable.DaemonHost;
using Orchestrator.Manager.Api;
using Orchestrator.Manager.Api.Webhooks;

namespace Orchestrator.Executable.Listeners;

/// <summary>Serves deploy webhooks in a separate application, so the API is not exposed on their address.</summary>
internal static partial class WebhookServer
{
    /// <summary>A request waits for no more than a registry's response.</summary>
    private const long MaxConnections = 200;

    private static readonly TimeSpan HeadersTimeout = TimeSpan.FromSeconds(10);

    /// <returns>serves until it is disposed; null when no address is set</returns>
    /// <exception cref="OptionException">the address cannot be listened on</exception>
    public static async Task<WebApplication?> StartAsync(
        HostContext context, ApiContext api, WebCertificate certificate)
    {
        if (context.Options.WebhookAddress is not { } address)
            return null;
        var logger = context.Logging.For("Hosting.WebhookServer");
        // No logging: the paths are secrets, and the web server logs the paths of malformed requests.
        var application = WebServer.Create(NullLoggerFactory.Instance, new WebhookAuthenticator(api), kestrel =>
        {
            kestrel.Limits.MaxConcurrentConnections = MaxConnections;
            kestrel.Limits.MaxRequestBodySize = DeployWebhookHandler.MaxCallBody;
            kestrel.Limits.RequestHeadersTimeout = HeadersTimeout;
            kestrel.ListenSecurely(address, certificate);
        });
        ApiApplication.MapWebhooks(application, api, logger);
        await application.StartAsync($"--hook-addr: cannot serve deploy webhooks on {address}");
        api.WebhookAddress = WebServer.AddressOf(application, api.Node.Engine.Hostname).TrimEnd('/');
        LogListening(logger, api.WebhookAddress);
        return application;
    }

    [LoggerMessage(LogLevel.Information, "deploy webhooks are served on {Address}")]
    private static partial void LogListening(ILogger logger, string address);
}
