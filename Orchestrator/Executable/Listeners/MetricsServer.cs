using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.Logging;
using Orchestrator.Core.Logging;
using Orchestrator.Executable.Configuration;
using Orchestrator.Executable.DaemonHost;
using Orchestrator.Manager.Api;
using Orchestrator.Manager.Api.Metrics;

namespace Orchestrator.Executable.Listeners;

/// <summary>Serves <c>/metrics</c> for Prometheus in a separate application, so the API is not exposed.</summary>
internal static partial class MetricsServer
{
    /// <summary>A scrape holds a connection only briefly.</summary>
    private const long MaxConnections = 50;

    /// <returns>serves until it is disposed; null when no address is set</returns>
    /// <exception cref="OptionException">the address cannot be listened on</exception>
    public static async Task<WebApplication?> StartAsync(HostContext context, ApiContext api)
    {
        if (context.Options.MetricsAddress is not { } address)
            return null;
        var application = WebServer.Create(context.Logging, new MetricsAuthenticator(), kestrel =>
        {
            kestrel.Limits.MaxConcurrentConnections = MaxConnections;
            kestrel.Limits.MaxRequestBodySize = 0;
            kestrel.Listen(address, options => options.Protocols = HttpProtocols.Http1);
        });
        ApiApplication.MapMetrics(application, api);
        await application.StartAsync($"--metrics-addr: cannot serve metrics on {address}");
        LogListening(context.Logging.For("Hosting.MetricsServer"), application.Urls.First());
        return application;
    }

    [LoggerMessage(LogLevel.Information, "metrics are served on {Address}/metrics")]
    private static partial void LogListening(ILogger logger, string address);
}
