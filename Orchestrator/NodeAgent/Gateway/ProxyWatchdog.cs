using Orchestrator.NodeAgent.Networks;
using Orchestrator.NodeAgent.Networks.HelperProcess;

namespace Orchestrator.NodeAgent.Gateway;

/// <summary>Restarts the node's reverse proxy. Runs in the network helper process, which outlives the daemon.</summary>
internal static class ProxyWatchdog
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan UnusedInterval = TimeSpan.FromSeconds(1);

    internal static async Task RunAsync(string directory, HelperLog log, TimeProvider time, CancellationToken ct)
    {
        var (launcher, logged) = (new ProxyLauncher(directory, time), "");
        while (!ct.IsCancellationRequested)
        {
            var isWanted = launcher.IsWanted;
            try
            {
                if (isWanted)
                    await launcher.RestartAsync(ct);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException or NetworkException)
            {
                if (e.Message != logged)
                    log.Write($"cannot restart the proxy: {e.Message}");
                logged = e.Message;
            }
            catch (OperationCanceledException)
            {
                return;
            }
            await Task.Delay(isWanted ? Interval : UnusedInterval, time, ct)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
