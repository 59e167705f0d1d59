using System.Globalization;

namespace Orchestrator.NodeAgent.Tasks;

/// <summary>
/// Computes <c>oom_score_adj</c>, so that the OOM killer prefers tasks that exceed their memory reservation. The kernel
/// scores a process by its share of the memory in thousandths, plus this adjustment.
/// </summary>
internal static class OomScores
{
    private const long Scale = 1000;

    /// <summary>Extra protection, needed if tasks can use only part of the host's memory, as in a cgroup.</summary>
    private const long Margin = 250;

    /// <summary>At -1000, the kernel could not even enforce the task's own memory limit.</summary>
    private const long MaxProtection = 900;

    private const int SysResourceBit = 24;

    /// <summary>A negative adjustment needs CAP_SYS_RESOURCE in the host's user namespace.</summary>
    public static bool CanLower { get; } = ReadCanLower();

    /// <param name="canLower">if false, all scores are shifted, so that unreserved tasks have the highest</param>
    public static long Of(long reservedBytes, long hostBytes, bool canLower)
    {
        var unreserved = canLower ? 0 : Scale;
        if (reservedBytes <= 0 || hostBytes <= 0)
            return unreserved;
        var share = (long)Math.Ceiling(Scale * Math.Min(1, (double)reservedBytes / hostBytes));
        return unreserved - Math.Min(MaxProtection, Margin + share);
    }

    private static bool ReadCanLower()
    {
        const string Field = "CapEff:";
        const string UserMap = "/proc/self/uid_map";
        var line = File.ReadLines("/proc/self/status").First(text => text.StartsWith(Field, StringComparison.Ordinal));
        var capabilities = ulong.Parse(line.AsSpan(Field.Length), NumberStyles.HexNumber, CultureInfo.InvariantCulture);
        var isHostNamespace = !File.Exists(UserMap)
            || File.ReadAllText(UserMap).Split([' ', '\n'], StringSplitOptions.RemoveEmptyEntries)
                is ["0", "0", "4294967295"];
        return isHostNamespace && ((capabilities >> SysResourceBit) & 1) == 1;
    }
}
