using System.Text;

namespace Orchestrator.Manager.Api.Common;

/// <summary>Validates strings. On Linux, a NUL byte terminates arguments, paths and environment values.</summary>
internal static class TextChecks
{
    private const int MaxNamedLabels = 5;

    /// <param name="before">the stored labels; invalid values among them must not block other changes</param>
    public static void Labels(
        string field, IReadOnlyDictionary<string, string> labels, IReadOnlyDictionary<string, string>? before = null)
    {
        var bytes = 0L;
        foreach (var (name, value) in labels)
        {
            if (name.Length == 0)
                throw ApiException.Bad($"{field}: a label has no name");
            NoNul(field, name);
            NoNul(field, value);
            if (before?.GetValueOrDefault(name) != value)
            {
                NoControls($"{field}: the name of a label", name);
                if (value.AsSpan().IndexOfAny(LabelText.Forbidden) >= 0)
                    throw ApiException.Bad($"{field}: the value of '{name}' contains a control character");
            }
            bytes += Encoding.UTF8.GetByteCount(name) + Encoding.UTF8.GetByteCount(value);
        }
        if (bytes > Limits.LabelBytes)
            throw ApiException.Bad(
                $"{field}: labels total {bytes} bytes, which exceeds the limit of {Limits.LabelBytes}");
    }

    /// <summary>Rejects control characters, which are invisible and interpreted by terminals.</summary>
    public static void NoControls(string field, string text)
    {
        if (text.Any(char.IsControl))
            throw ApiException.Bad($"{field} contains a control character: "
                + $"'{string.Concat(text.Select(c => char.IsControl(c) ? $"\\x{(int)c:x2}" : $"{c}"))}'");
    }

    /// <param name="found">the result of a method of <see cref="Core.Options.IneffectiveLabels"/></param>
    public static void RequireEffective(IEnumerable<string> found)
    {
        if (string.Join('\n', found.Take(MaxNamedLabels)) is { Length: > 0 } text)
            throw ApiException.Bad(text);
    }

    public static void NoNul(string field, string text)
    {
        if (text.Contains('\0'))
            throw ApiException.Bad($"{field}: a value contains a NUL character");
    }

    public static void NoNul(string field, ImmutableArray<string> texts)
    {
        foreach (var text in texts)
            NoNul(field, text);
    }

    /// <summary>The punctuation is allowed only between the first and the last letter or digit.</summary>
    public static bool IsName(string name, int maxLength, string punctuation) => name.Length > 0
        && name.Length <= maxLength && char.IsAsciiLetterOrDigit(name[0]) && char.IsAsciiLetterOrDigit(name[^1])
        && name.All(c => char.IsAsciiLetterOrDigit(c) || punctuation.Contains(c));

    /// <summary>Validates a name without white space, such as a Linux capability, sysctl or ulimit.</summary>
    public static void Identifier(string field, string text)
    {
        if (text.Length == 0 || text.Any(c => char.IsWhiteSpace(c) || char.IsControl(c)))
            throw ApiException.Bad($"{field}: '{text}' is not a valid name");
    }
}
