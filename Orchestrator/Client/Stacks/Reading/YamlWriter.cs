using System.Buffers;
using System.Globalization;
using System.Text;

namespace Orchestrator.Client.Stacks.Reading;

/// <summary>Writes YAML that parses back to the same values.</summary>
/// <param name="escapeDollars">escape <c>$</c> as <c>$$</c>, so that it does not start a variable</param>
internal sealed class YamlWriter(bool escapeDollars)
{
    private const string Indent = "  ";

    /// <summary>The characters allowed in an unquoted scalar. A trailing colon still needs quotes.</summary>
    private static readonly SearchValues<char> UnquotedChars =
        SearchValues.Create("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_./@+-:=$");

    /// <summary>Words that other YAML parsers read as a Boolean or null.</summary>
    private static readonly string[] Keywords = ["true", "false", "yes", "no", "on", "off", "y", "n", "null"];

    public static string Write(YamlMap file, bool escapeDollars) =>
        string.Join('\n', new YamlWriter(escapeDollars).Lines(file)) + "\n";

    private IEnumerable<string> Lines(YamlValue value) => value switch
    {
        YamlMap { Entries.IsEmpty: false } map => map.Entries.SelectMany(Lines),
        YamlList { Items.IsEmpty: false } list => list.Items.SelectMany(item =>
            Lines(item).Select((line, at) => (at == 0 ? "- " : Indent) + line)),
        _ => [Inline(value)],
    };

    private IEnumerable<string> Lines(YamlEntry entry)
    {
        var name = Quoted(entry.Key, isText: true) + ":";
        return entry.Value is YamlMap { Entries.IsEmpty: false } or YamlList { Items.IsEmpty: false }
            ? Lines(entry.Value).Select(line => Indent + line).Prepend(name)
            : [$"{name} {Inline(entry.Value)}"];
    }

    private string Inline(YamlValue value) => value switch
    {
        { IsNull: true } => "null",
        YamlText text => Quoted(
            escapeDollars ? text.Text.Replace("$", "$$", StringComparison.Ordinal) : text.Text, text.IsQuoted),
        YamlMap => "{}",
        _ => "[]",
    };

    private static string Quoted(string text, bool isText)
    {
        var isSafe = text.Length > 0 && text.AsSpan().IndexOfAnyExcept(UnquotedChars) < 0 && text[^1] != ':'
            && text[0] is not ('-' or '@' or ':' or '=');
        var looksNonString = isText && text.Length > 0
            && (!(char.IsAsciiLetter(text[0]) || text[0] is '/' or '_' or '$')
                || Keywords.Contains(text, StringComparer.OrdinalIgnoreCase));
        if (isSafe && !looksNonString)
            return text;
        // A negative number stays unquoted.
        if (!isText && text is ['-', _, ..] && text.AsSpan(1).IndexOfAnyExcept(UnquotedChars) < 0)
            return text;
        var quoted = new StringBuilder("\"");
        foreach (var ch in text)
            quoted.Append(ch switch
            {
                '"' => "\\\"",
                '\\' => "\\\\",
                '\n' => "\\n",
                '\t' => "\\t",
                _ when char.IsControl(ch) || ch is '\u2028' or '\u2029' or '\ufeff' =>
                    string.Create(CultureInfo.InvariantCulture, $"\\u{(int)ch:X4}"),
                _ => ch.ToString(),
            });
        return quoted.Append('"').ToString();
    }
}
