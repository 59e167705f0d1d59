using System.Text;

namespace Orchestrator.Core.Primitives;

/// <summary>Splits a command line as a shell would, without expanding anything: quotes and backslashes only.</summary>
public static class ShellWords
{
    public static string Quote(string word) =>
        word.Length > 0 && word.All(c => char.IsAsciiLetterOrDigit(c) || c is '/' or '.' or '_' or '-')
            ? word
            : $"'{word.Replace("'", @"'\''", StringComparison.Ordinal)}'";

    public static IReadOnlyList<string> Split(string text)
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
                    i = TakeQuoted(text, i, word, escapes: text[i] == '"');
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
    private static int TakeQuoted(string text, int start, StringBuilder word, bool escapes)
    {
        for (var i = start + 1; i < text.Length; i++)
        {
            if (text[i] == text[start])
                return i;
            if (escapes && text[i] == '\\' && i + 1 < text.Length)
                i++;
            word.Append(text[i]);
        }
        throw new FormatException($"the quote {text[start]} at position {start + 1} is never closed");
    }
}
