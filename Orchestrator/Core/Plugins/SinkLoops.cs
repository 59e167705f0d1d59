using Microsoft.Extensions.Logging;
using Orchestrator.Core.Model;
using Orchestrator.Core.Primitives;

namespace Orchestrator.Core.Plugins;

/// <summary>Runs a loop per enabled plugin of an extension point, restarted on a failure or a plugin change.</summary>
/// <param name="feed">runs until it is cancelled</param>
public sealed partial class SinkLoops(
    IPlugins plugins, ExtensionPoints point, Func<PluginRecord, CancellationToken, Task> feed, TimeProvider clock,
    ILogger log)
{
    private static readonly TimeSpan RestartDelay = TimeSpan.FromSeconds(10);

    public async Task RunAsync(CancellationToken ct)
    {
        var running = new Dictionary<(string Name, ulong Version), (CancellationTokenSource Stop, Task Loop)>();
        try
        {
            await foreach (var enabled in plugins.WatchAsync(ct))
            {
                var desired = enabled.Where(plugin => plugin.Serves(point))
                    .ToDictionary(plugin => (plugin.Name, plugin.Meta.Version));
                foreach (var key in running.Keys.Except(desired.Keys).ToArray())
                    await StopAsync(key);
                foreach (var (key, plugin) in desired.Where(pair => !running.ContainsKey(pair.Key)))
                {
                    var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
                    running[key] = (stop, FeedAsync(plugin, stop.Token));
                }
            }
        }
        finally
        {
            foreach (var key in running.Keys.ToArray())
                await StopAsync(key);
        }

        async Task StopAsync((string, ulong) key)
        {
            running.Remove(key, out var entry);
            await entry.Stop.CancelAndDisposeAsync(entry.Loop);
        }
    }

    private async Task FeedAsync(PluginRecord plugin, CancellationToken ct)
    {
        await Task.Yield();
        while (!ct.IsCancellationRequested)
        {
            try
            {
                await feed(plugin, ct);
            }
            catch (Exception e) // a sink must never stop the daemon
            {
                if (!ct.IsCancellationRequested)
                    LogFailed(log, plugin.Name, e);
            }
            await Task.Delay(RestartDelay, clock, ct).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    [LoggerMessage(LogLevel.Error, "plugin {Plugin}: an internal error in swarmnet interrupted the delivery, resuming")]
    private static partial void LogFailed(ILogger logger, string plugin, Exception exception);
}
