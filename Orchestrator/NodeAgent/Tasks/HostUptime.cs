using System.Globalization;
using Orchestrator.NodeAgent.Runtime.Processes;

namespace Orchestrator.NodeAgent.Tasks;

/// <summary>
/// A moment since the host has started, by a clock that nobody sets and that goes on while the host sleeps.
/// </summary>
/// <param name="Boot">which start of the host it was</param>
public readonly record struct HostUptime(string Boot, TimeSpan Time)
{
    private static readonly string ThisBoot = ProcFiles.BootId();

    public static HostUptime Read()
    {
        var text = File.ReadAllText("/proc/uptime").AsSpan();
        var seconds = double.Parse(text[..text.IndexOf(' ')], CultureInfo.InvariantCulture);
        return new HostUptime(ThisBoot, TimeSpan.FromSeconds(seconds));
    }

    /// <returns>null: of another start, which is over</returns>
    public TimeSpan? Since(HostUptime earlier) => earlier.Boot == Boot ? Time - earlier.Time : null;
}
