using System.Text;

namespace Orchestrator.Manager.Api.Common;

/// <summary>Checks of simple texts. Arguments, files and environments of Linux end at a zero byte.</summary>
internal static class Texts
{
    /// <param name="before">
    /// labels that are stored: what older versions took must not be in the way of other changes
    /// </param>
    public static void Labels(
        string field, IReadOnlyDictionary<string, string> labels, IReadOnlyDictionary<string, string>? before = null)
    {
        var bytes = 0L;
        foreach (var (name, value) in labels)
        {
            if (name.Length == 0)
                throw ApiException.Bad($"{field}: a label has no name");
            NoZero(field, name);
            NoZero(field, value);
            if (before?.GetValueOrDefault(name) != value)
                Visible(field, name, value);
            bytes += Encoding.UTF8.GetByteCount(name) + Encoding.UTF8.GetByteCount(value);
        }
        if (bytes > Limits.LabelBytes)
            throw ApiException.Bad(
                $"{field}: labels total {bytes} bytes, which exceeds the limit of {Limits.LabelBytes}");
    }

    private static void Visible(string field, string name, string value)
    {
        Plain($"{field}: the name of a label", name);
        if (value.AsSpan().IndexOfAny(LabelText.Forbidden) >= 0)
            throw ApiException.Bad($"{field}: the value of '{name}' contains a control character");
    }

    /// <summary>Without what terminals obey and nobody sees.</summary>
    public static void Plain(string field, string text)
    {
        if (text.Any(char.IsControl))
            throw ApiException.Bad($"{field} contains a control character: "
                + $"'{string.Concat(text.Select(c => char.IsControl(c) ? $"\\x{(int)c:x2}" : $"{c}"))}'");
    }

    public static void NoZero(string field, string text)
    {
        if (text.Contains('\0'))
            throw ApiException.Bad($"{field}: a value contains a NUL character");
    }

    public static void NoZero(string field, ImmutableArray<string> texts)
    {
        foreach (var text in texts)
            NoZero(field, text);
    }

    /// <summary>Names without spaces and the like: capabilities, sysctls, limits.</summary>
    public static void Word(string field, string text)
    {
        if (text.Length == 0 || text.Any(c => char.IsWhiteSpace(c) || char.IsControl(c)))
            throw ApiException.Bad($"{field}: '{text}' is not a valid name");
    }
}
