using System.Text.RegularExpressions;

namespace Orchestrator.Core.Names;

/// <summary>Volume name templates that expand to one volume for each replica.</summary>
public static partial class SlotTemplates
{
    public const string Slot = "{{.Task.Slot}}";

    /// <summary>Gives all spellings of a slot or an ordinal one form, because they match the same names.</summary>
    public static string Normalize(string volume) => SlotOrOrdinal().Replace(volume, Slot);

    /// <param name="pattern">a volume name, which may contain <see cref="Slot"/> once</param>
    public static bool Matches(string pattern, string volume)
    {
        if (volume == pattern || pattern.Split(Slot) is not [var prefix, var suffix])
            return volume == pattern;
        return volume.Length > prefix.Length + suffix.Length
            && volume.StartsWith(prefix, StringComparison.Ordinal) && volume.EndsWith(suffix, StringComparison.Ordinal)
            && volume[prefix.Length..^suffix.Length].All(char.IsAsciiDigit);
    }

    [GeneratedRegex(@"\{\{ *\.Task\.(Slot|Ordinal) *\}\}")]
    private static partial Regex SlotOrOrdinal();
}
