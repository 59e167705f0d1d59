using System.Text;

namespace Orchestrator.NodeAgent.Runtime;

/// <summary>Parses <c>/proc/PID/mountinfo</c>.</summary>
internal static class MountInfo
{
    /// <returns>for each mount: ID PARENT DEVICE ROOT TARGET OPTIONS [TAG...] - TYPE SOURCE OPTIONS</returns>
    public static IEnumerable<string[]> Parse(string text) =>
        text.Split('\n').Select(line => line.Split(' ').Select(Unescape).ToArray());

    /// <summary>Decodes the backslash last, so that it starts no further escape.</summary>
    private static string Unescape(string field) => new StringBuilder(field)
        .Replace(@"\040", " ").Replace(@"\011", "\t").Replace(@"\012", "\n").Replace(@"\134", @"\").ToString();
}
