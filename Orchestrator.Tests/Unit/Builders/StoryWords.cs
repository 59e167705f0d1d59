using System.Text;

namespace Orchestrator.Tests.Unit.Builders;

/// <summary>Parses and runs the commands of a golden scenario file.</summary>
internal static class StoryWords
{
    /// <summary>Runs the commands and replaces the recorded output of each with its new output.</summary>
    /// <param name="output">what <paramref name="act"/> writes to</param>
    public static string Play(string text, StringBuilder output, Action<string[]> act)
    {
        foreach (var line in text.TrimEnd('\n').Split('\n'))
        {
            if (line.StartsWith("  ", StringComparison.Ordinal))
                continue;
            output.Append(line).Append('\n');
            if (line.StartsWith("> ", StringComparison.Ordinal))
                act(Of(line[2..]));
        }
        return output.ToString();
    }

    /// <summary>Splits on spaces, except inside quotes.</summary>
    public static string[] Of(string line)
    {
        var words = new List<string>();
        var word = new StringBuilder();
        var quoted = false;
        foreach (var character in line + " ")
            if (character == '"')
                quoted = !quoted;
            else if (character != ' ' || quoted)
                word.Append(character);
            else if (word.Length > 0)
            {
                words.Add(word.ToString());
                word.Clear();
            }
        return [.. words];
    }

    /// <summary>All <c>KEY=VALUE</c> of a command.</summary>
    public static (string Key, string Value)[] Settings(string[] words) =>
        [.. words.Skip(1).Where(word => word.Contains('=')).Select(word => word.Split('=', 2)).Select(pair => (pair[0], pair[1]))];
}
