using System.Globalization;
using System.Text;

namespace Orchestrator.NodeAgent.Networks.HelperProcess;

/// <summary>The PID file of the running helper.</summary>
/// <param name="StartTicks">distinguishes the helper from a later process with the same PID</param>
/// <param name="Kind">a hash of the binary, router and options; a helper with another hash must be replaced</param>
internal sealed record HelperRecord(int Pid, long StartTicks, string Kind)
{
    internal static HelperRecord Own(string kind) => new(Environment.ProcessId, Ticks(Environment.ProcessId), kind);

    /// <returns>null when there is none</returns>
    internal static HelperRecord? Load(string path)
    {
        try
        {
            return File.ReadAllText(path).Split('\n') is [var pid, var ticks, var kind, ..]
                && int.TryParse(pid, CultureInfo.InvariantCulture, out var number)
                && long.TryParse(ticks, CultureInfo.InvariantCulture, out var start)
                ? new HelperRecord(number, start, kind)
                : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    internal void Save(string path) => DurableFile.Replace(path, Encoding.UTF8.GetBytes(
        string.Create(CultureInfo.InvariantCulture, $"{Pid}\n{StartTicks}\n{Kind}\n")));

    internal bool Lives => StartTicks > 0 && Ticks(Pid) == StartTicks;

    /// <returns>the start time; 0 if the process does not exist or is a zombie</returns>
    private static long Ticks(int pid)
    {
        try
        {
            // Counted from field 3, the first one after the name, which may hold blanks and parentheses.
            var stat = File.ReadAllText($"/proc/{pid}/stat");
            var fields = stat[(stat.LastIndexOf(')') + 2)..].Split(' ');
            return fields[0] is "Z" or "X" ? 0 : long.Parse(fields[19], CultureInfo.InvariantCulture);
        }
        catch (IOException)
        {
            return 0;
        }
    }
}
