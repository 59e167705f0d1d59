using System.Buffers;
using System.Globalization;
using System.Text;

namespace Orchestrator.Client.Stacks.Reading;

/// <summary>Values as a file again, which reads the same.</summary>
/// <param name="dollarsAreText">they are doubled, so that none begins a variable</param>
internal sealed class YamlWriter(bool dollarsAreText)
{
    private const string Indent = "  ";

    /// <summary>Of words that need no quotes wherever they stand. A colon is one of them but at the end.</summary>
    private static readonly SearchValues<char> Plain =
        SearchValues.Create("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_./@+-:=$");

    /// <summary>What other readers take for something else than a text.</summary>
    private static readonly string[] Words = ["true", "false", "yes", "no", "on", "off", "y", "n", "null"];

    public static string Write(YamlMap file, bool dollarsAreText)
    {
        var text = new StringBuilder();
        foreach (var line in new YamlWriter(dollarsAreText).Lines(file))
            text.Append(line).Append('\n');
        return text.ToString();
    }

    private IEnumerable<string> Lines(YamlValue value) => value switch
    {
        YamlMap { Entries.IsEmpty: false } map => map.Entries.SelectMany(Lines),
        YamlList { Items.IsEmpty: false } list => list.Items.SelectMany(item =>
            Lines(item).Select((line, at) => (at == 0 ? "- " : Indent) + line)),
        _ => [Short(value)],
    };

    private IEnumerable<string> Lines(YamlEntry entry)
    {
        var name = Quoted(entry.Key, isText: true) + ":";
        return entry.Value is YamlMap { Entries.IsEmpty: false } or YamlList { Items.IsEmpty: false }
            ? Lines(entry.Value).Select(line => Indent + line).Prepend(name)
            : [$"{name} {Short(entry.Value)}"];
    }

    private string Short(YamlValue value) => value switch
    {
        { IsNull: true } => "null",
        YamlText text => Quoted(
            dollarsAreText ? text.Text.Replace("$", "$$", StringComparison.Ordinal) : text.Text, text.IsQuoted),
        YamlMap => "{}",
        _ => "[]",
    };

    private static string Quoted(string text, bool isText)
    {
        var isPlain = text.Length > 0 && text.AsSpan().IndexOfAnyExcept(Plain) < 0 && text[^1] != ':'
            && text[0] is not ('-' or '@' or ':' or '=');
        var isOther = isText && text.Length > 0
            && (!(char.IsAsciiLetter(text[0]) || text[0] is '/' or '_' or '$')
                || Words.Contains(text, StringComparer.OrdinalIgnoreCase));
        if (isPlain && !isOther)
            return text;
        // A number below zero, as it was written.
        if (!isText && text is ['-', _, ..] && text.AsSpan(1).IndexOfAnyExcept(Plain) < 0)
            return text;
        var quoted = new StringBuilder("\"");
        foreach (var sign in text)
            quoted.Append(sign switch
            {
                '"' => "\\\"",
                '\\' => "\\\\",
                '\n' => "\\n",
                '\t' => "\\t",
                _ when char.IsControl(sign) || sign is '\u2028' or '\u2029' or '\ufeff' =>
                    string.Create(CultureInfo.InvariantCulture, $"\\u{(int)sign:X4}"),
                _ => sign.ToString(),
            });
        return quoted.Append('"').ToString();
    }
}
