using Microsoft.Extensions.Logging;
using Orchestrator.Core.Logging;
using Orchestrator.Core.Security;
using Orchestrator.Executable.Configuration;
using Orchestrator.Executable.DaemonHost;
using Orchestrator.Manager.Api;

namespace Orchestrator.Executable.Listeners;

/// <summary>Serves the API on <see cref="AccessSettings.TlsPort"/> for as long as this node is a manager.</summary>
internal sealed partial class ClusterTlsListener(HostContext context, ApiContext api, WebCertificate fallback)
{
    /// <summary>The role and the setting are both read from memory, so a check costs next to nothing.</summary>
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(5);

    private readonly ILogger _logger = context.Logging.For("Hosting.ClusterTlsListener");
    private TlsApiServer? _server;

    public async Task RunAsync(CancellationToken ct)
    {
        try
        {
            while (true)
            {
                var port = api.Manager?.Store.Current.Access?.TlsPort ?? 0;
                if (port != (api.TlsPort ?? 0) && !await TryMoveAsync(port))
                    await Task.Delay(RetryInterval, context.Time, ct);
                else
                    api.TlsError = null;
                await context.Time.WaitForNextAsync(CheckInterval, ct);
            }
        }
        finally
        {
            await TryMoveAsync(port: 0);
        }
    }

    /// <summary>Keeps the former port if the new one fails, so that a remote administrator can correct it.</summary>
    private async Task<bool> TryMoveAsync(int port)
    {
        var former = _server;
        try
        {
            _server = port == 0 ? null : await TlsApiServer.StartAsync(context, api, fallback, port);
        }
        catch (OptionException exception)
        {
            if (api.TlsError != exception.Message)
                LogFailed(_logger, exception.Message);
            api.TlsError = exception.Message;
            return false;
        }
        // The request that has changed the port waits for this, and may itself be served by the former listener.
        api.TlsPort = port == 0 ? null : port;
        if (former is not null)
            await former.DisposeAsync();
        return true;
    }

    [LoggerMessage(LogLevel.Error, "{Reason}")]
    private static partial void LogFailed(ILogger logger, string reason);
}
