using System.Globalization;
using Orchestrator.NodeAgent.Runtime.Processes;

namespace Orchestrator.NodeAgent.Tasks;

/// <summary>The time since boot, from a monotonic clock that keeps running during suspend.</summary>
/// <param name="Boot">the boot ID</param>
public readonly record struct HostUptime(string Boot, TimeSpan Time)
{
    private static readonly string ThisBoot = ProcFiles.BootId();

    public static HostUptime Read()
    {
        var text = File.ReadAllText("/proc/uptime").AsSpan();
        var seconds = double.Parse(text[..text.IndexOf(' ')], CultureInfo.InvariantCulture);
        return new HostUptime(ThisBoot, TimeSpan.FromSeconds(seconds));
    }

    /// <returns>null if the earlier time is from a previous boot</returns>
    public TimeSpan? Since(HostUptime earlier) => earlier.Boot == Boot ? Time - earlier.Time : null;
}
