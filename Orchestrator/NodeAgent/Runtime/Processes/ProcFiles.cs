namespace Orchestrator.NodeAgent.Runtime.Processes;

/// <summary>A process from <c>/proc/pid/stat</c>. A tick is 10 ms on every Linux system.</summary>
internal readonly record struct ProcEntry(int Pid, int Parent, int Session, char State)
{
    internal long StartTicks { get; init; }

    internal long CpuTicks { get; init; }

    /// <summary>Bit N - 1 is set if signal N has a handler.</summary>
    internal ulong CaughtSignals { get; init; }

    internal bool Catches(int signal) => (CaughtSignals & (1UL << (signal - 1))) != 0;
}

internal static class ProcFiles
{
    internal static string BootId() => File.ReadAllText("/proc/sys/kernel/random/boot_id").Trim();

    /// <summary>Whether the process with this PID and start time is still running. A zombie is not.</summary>
    internal static bool IsAlive(int pid, long startTicks) =>
        pid > 0 && Read(pid) is { } entry && entry.StartTicks == startTicks && entry.State is not ('Z' or 'X');

    /// <returns>null when there is no such process</returns>
    internal static ProcEntry? Read(int pid)
    {
        var text = TryRead($"/proc/{pid}/stat");
        var end = text.LastIndexOf(')');
        if (end < 0)
            return null;

        // Counted from field 3, the first one after the name, which may itself hold blanks and parentheses.
        var fields = text[(end + 2)..].Split(' ');
        if (fields.Length < 32)
            return null;
        return new ProcEntry(pid, int.Parse(fields[1]), int.Parse(fields[3]), fields[0][0])
        {
            CpuTicks =
                long.Parse(fields[11]) + long.Parse(fields[12]) + long.Parse(fields[13]) + long.Parse(fields[14]),
            StartTicks = long.Parse(fields[19]),
            CaughtSignals = ulong.Parse(fields[31]),
        };
    }

    /// <returns>null if the link cannot be read</returns>
    internal static string? LinkTarget(string path) => FileErrors.OrElse(() => new FileInfo(path).LinkTarget, null);

    internal static IEnumerable<ProcEntry> All()
    {
        foreach (var directory in Directory.EnumerateDirectories("/proc"))
            if (int.TryParse(Path.GetFileName(directory), out var pid) && Read(pid) is { } entry)
                yield return entry;
    }

    /// <summary>Reads no other process, unless the kernel lacks <c>CONFIG_PROC_CHILDREN</c>.</summary>
    internal static IEnumerable<int> Children(int pid) => File.Exists("/proc/thread-self/children")
        ? FileErrors.OrElse(() => Directory.GetDirectories($"/proc/{pid}/task"), [])
            .SelectMany(thread => TryRead($"{thread}/children").Split(' ', StringSplitOptions.RemoveEmptyEntries))
            .Select(child => int.Parse(child))
        : All().Where(entry => entry.Parent == pid).Select(entry => entry.Pid);

    internal static List<ProcEntry> Descendants(int pid)
    {
        var children = All().ToLookup(entry => entry.Parent);
        var found = new List<ProcEntry>(children[pid]);
        for (var i = 0; i < found.Count; i++)
            found.AddRange(children[found[i].Pid]);
        return found;
    }

    /// <returns>empty when it cannot be read: the process has ended</returns>
    internal static string TryRead(string path) => FileErrors.OrElse(() => File.ReadAllText(path), "");
}
