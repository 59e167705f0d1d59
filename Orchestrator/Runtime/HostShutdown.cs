using System.ComponentModel;
using System.Diagnostics;
using Orchestrator.Primitives;

namespace Orchestrator.Runtime;

/// <summary>At a shutdown, systemd may signal tasks while the daemon is still watching them.</summary>
internal static class HostShutdown
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(10);

    public static async Task<bool> IsInProgressAsync(TimeProvider time, CancellationToken ct)
    {
        if (!Directory.Exists("/run/systemd/system"))
            return false;
        var start = new ProcessStartInfo("systemctl", "is-system-running")
        {
            RedirectStandardInput = true, RedirectStandardOutput = true, RedirectStandardError = true,
        };
        try
        {
            using var process = Process.Start(start)!;
            return (await ProgramAnswer.OfAsync(process, "", Limit, time, ct))?.Output.Trim() == "stopping";
        }
        catch (Win32Exception)
        {
            return false;
        }
    }
}
