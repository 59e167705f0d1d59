using System.Globalization;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Commands;

internal static class TextFormat
{
    private const int ShortIdLength = 12;
    private const int BarWidth = 20;

    public static string Capitalize(string? text) =>
        string.IsNullOrEmpty(text) ? "" : char.ToUpperInvariant(text[0]) + text[1..];

    public static string Truncate(string text, int length) => text.Length <= length ? text : text[..(length - 1)] + "…";

    public static string Id(string id, bool inFull) => inFull || id.Length <= ShortIdLength ? id : id[..ShortIdLength];

    public static string Bool(bool value) => value ? "true" : "false";

    public static string ProgressBar(long done, long total) =>
        $"[{new string('=', (int)(BarWidth * done / total)),-BarWidth}]";

    public static string Labels(IReadOnlyDictionary<string, string>? labels) =>
        string.Join(',', labels?.Select(label => $"{label.Key}={label.Value}") ?? []);

    /// <summary>The replica number, from 1; null for a task that is identified by its node. The label comes first,
    /// because Docker's own field counts the slots of a job from 0.</summary>
    public static string? Slot(TaskDto task) => task.Labels?.GetValueOrDefault(LabelNames.Slot)
        ?? (task.Slot > 0 ? task.Slot.ToString(CultureInfo.InvariantCulture) : null);

    public static string Image(string? image, bool inFull)
    {
        var digestStart = inFull ? -1 : image?.IndexOf("@sha256:", StringComparison.Ordinal) ?? -1;
        return digestStart > 0 ? image![..digestStart] : image ?? "";
    }
}
