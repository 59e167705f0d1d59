using System.Text;

namespace Orchestrator.Core.Primitives;

/// <summary>Splits a command line as a shell would, without expanding anything: quotes and backslashes only.</summary>
public static class ShellWords
{
    public static string Quote(string word) =>
        word.Length > 0 && word.All(c => char.IsAsciiLetterOrDigit(c) || c is '/' or '.' or '_' or '-')
            ? word
            : $"'{word.Replace("'", @"'\''", StringComparison.Ordinal)}'";

    /// <summary>As in Docker's CLI, a backslash in double quotes escapes any character.</summary>
    public static IReadOnlyList<string> Split(string text) => Split(text, isPosix: false);

    /// <summary>As in a POSIX shell, a backslash in double quotes stays unless a special character follows.</summary>
    public static IReadOnlyList<string> SplitPosix(string text) => Split(text, isPosix: true);

    private static List<string> Split(string text, bool isPosix)
    {
        var words = new List<string>();
        for (var i = 0; i < text.Length; i++)
        {
            if (char.IsWhiteSpace(text[i]))
                continue;
            var word = new StringBuilder();
            for (; i < text.Length && !char.IsWhiteSpace(text[i]); i++)
            {
                if (text[i] is '\'' or '"')
                    i = TakeQuoted(text, i, word, isPosix);
                else if (text[i] != '\\')
                    word.Append(text[i]);
                else if (++i < text.Length)
                    word.Append(text[i]);
                else
                    throw new FormatException("the text ends in a backslash");
            }
            words.Add(word.ToString());
        }
        return words;
    }

    /// <returns>the index of the closing quote</returns>
    private static int TakeQuoted(string text, int start, StringBuilder word, bool isPosix)
    {
        for (var i = start + 1; i < text.Length; i++)
        {
            if (text[i] == text[start])
                return i;
            var isEscape = text[start] == '"' && text[i] == '\\' && i + 1 < text.Length
                && (!isPosix || text[i + 1] is '$' or '`' or '"' or '\\' or '\n');
            if (isEscape)
                i++;
            var continuesLine = isEscape && isPosix && text[i] == '\n';
            if (!continuesLine)
                word.Append(text[i]);
        }
        throw new FormatException($"the quote {text[start]} at position {start + 1} is never closed");
    }
}
