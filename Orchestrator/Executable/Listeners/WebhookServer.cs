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

/// <summary>
/// Takes the calls of services' hooks. An application of its own: whoever reaches its address reaches nothing of the
/// API.
/// </summary>
internal static partial class WebhookServer
{
    /// <summary>Each waits for a registry's answer at most.</summary>
    private const long MaxConnections = 200;

    private static readonly TimeSpan HeadLimit = TimeSpan.FromSeconds(10);

    /// <returns>serves until it is disposed; null when no address is set</returns>
    /// <exception cref="OptionException">the address cannot be listened on</exception>
    public static async Task<WebApplication?> StartAsync(
        HostContext context, ApiContext api, WebCertificate certificate)
    {
        if (context.Options.HookAddress is not { } address)
            return null;
        var logger = context.Logging.For("Hosting.WebhookServer");
        // The paths are secrets, and a web server writes those of requests that it does not understand.
        var application = WebServer.Create(NullLoggerFactory.Instance, new WebhookAuthenticator(api), kestrel =>
        {
            kestrel.Limits.MaxConcurrentConnections = MaxConnections;
            kestrel.Limits.MaxRequestBodySize = DeployWebhookHandler.MostOfBody;
            kestrel.Limits.RequestHeadersTimeout = HeadLimit;
            kestrel.ListenForSecrets(address, certificate);
        });
        ApiApplication.MapHooks(application, api, logger);
        await application.StartAsync($"--hook-addr: cannot serve deploy webhooks on {address}");
        api.HookAddress = WebServer.AddressOf(application, api.Node.Engine.Hostname).TrimEnd('/');
        LogServes(logger, api.HookAddress);
        return application;
    }

    [LoggerMessage(LogLevel.Information, "deploy webhooks are served on {Address}")]
    private static partial void LogServes(ILogger logger, string address);
}
