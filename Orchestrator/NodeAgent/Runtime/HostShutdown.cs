using System.ComponentModel;
using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.NodeAgent.Runtime;

/// <summary>Detects a host shutdown, in which systemd may signal tasks while the daemon still watches them.</summary>
internal static class HostShutdown
{
    public const string Reason = "the host is shutting down";

    private static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(10);

    public static async Task<bool> IsInProgressAsync(TimeProvider time, CancellationToken ct)
    {
        if (!Directory.Exists("/run/systemd/system"))
            return false;
        try
        {
            using var process = ChildProcess.Start(ChildProcess.Piped("systemctl", ["is-system-running"]));
            return (await process.CaptureAsync("", QueryTimeout, time, ct))?.Output.Trim() == "stopping";
        }
        catch (Win32Exception)
        {
            return false;
        }
    }
}
