using System.Globalization;
using System.Text;

namespace Orchestrator.Client.Rendering;

/// <summary>Escapes the characters with which users' text could control a terminal, or hide or reorder other text.
/// The form is <c>\u001b</c>, so a string of JSON or a quoted one of YAML keeps its value. Pure and idempotent.
/// </summary>
internal static class TerminalText
{
    /// <summary>Keeps tabs and line breaks.</summary>
    public static string Escape(string text) => Escape(text, keepsLayout: true);

    /// <summary>For a cell or a field, which must not forge another one.</summary>
    public static string EscapeLine(string text) => Escape(text, keepsLayout: false);

    private static string Escape(string text, bool keepsLayout)
    {
        StringBuilder? escaped = null;
        for (var at = 0; at < text.Length; at++)
            if (IsUnsafe(text[at]) && !(keepsLayout && text.AsSpan(at) is ['\t' or '\n', ..] or ['\r', '\n', ..]))
                (escaped ??= new(text[..at])).Append(CultureInfo.InvariantCulture, $"\\u{(int)text[at]:x4}");
            else
                escaped?.Append(text[at]);
        return escaped?.ToString() ?? text;
    }

    /// <summary>The two joiners are part of ordinary words and emoji.</summary>
    private static bool IsUnsafe(char c) => c is not ((>= ' ' and <= '~') or '\u200c' or '\u200d')
        && char.GetUnicodeCategory(c) is UnicodeCategory.Control or UnicodeCategory.Format
            or UnicodeCategory.LineSeparator or UnicodeCategory.ParagraphSeparator;
}
