using Microsoft.Extensions.Logging;
using Orchestrator.Core.Model;

namespace Orchestrator.Core.Plugins;

/// <summary>Posts to one route of a sink plugin, and logs only the start and the end of an outage.</summary>
public sealed partial class SinkCaller(IPlugins plugins, PluginRecord plugin, string route, ILogger log)
{
    private bool _isFailing;

    public async Task<bool> TrySendAsync(ReadOnlyMemory<byte> body, CancellationToken ct)
    {
        string? error;
        try
        {
            var response = await plugins.CallAsync(plugin, new PluginCall(route, body), ct);
            error = response.IsSuccess ? null : response.Error;
        }
        catch (PluginUnavailableException e)
        {
            error = e.Reason;
        }
        if (error is not null && !_isFailing)
            LogFailing(log, plugin.Name, route, error);
        else if (error is null && _isFailing)
            LogRecovered(log, plugin.Name, route);
        _isFailing = error is not null;
        return !_isFailing;
    }

    [LoggerMessage(LogLevel.Warning, "plugin {Plugin} does not accept {Route}, retrying: {Error}")]
    private static partial void LogFailing(ILogger logger, string plugin, string route, string error);

    [LoggerMessage(LogLevel.Information, "plugin {Plugin} accepts {Route} again")]
    private static partial void LogRecovered(ILogger logger, string plugin, string route);
}
