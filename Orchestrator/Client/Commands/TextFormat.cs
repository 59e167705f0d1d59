using System.Globalization;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Commands;

internal static class TextFormat
{
    private const int ShortId = 12;

    public static string Capitalize(string? text) =>
        string.IsNullOrEmpty(text) ? "" : char.ToUpperInvariant(text[0]) + text[1..];

    public static string Truncate(string text, int length) => text.Length <= length ? text : text[..(length - 1)] + "…";

    public static string Id(string id, bool inFull) => inFull || id.Length <= ShortId ? id : id[..ShortId];

    public static string Labels(IReadOnlyDictionary<string, string>? labels) =>
        string.Join(',', labels?.Select(label => $"{label.Key}={label.Value}") ?? []);

    /// <summary>The slot, from 1 (Docker's is one less for a job); null for a task identified by its node.</summary>
    public static string? Slot(TaskDto task) => task.Labels?.GetValueOrDefault(LabelNames.Slot)
        ?? (task.Slot > 0 ? task.Slot.ToString(CultureInfo.InvariantCulture) : null);

    public static string Image(string? image, bool inFull)
    {
        var at = inFull ? -1 : image?.IndexOf("@sha256:", StringComparison.Ordinal) ?? -1;
        return at > 0 ? image![..at] : image ?? "";
    }
}
