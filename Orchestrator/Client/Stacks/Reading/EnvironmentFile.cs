using System.Text.RegularExpressions;

namespace Orchestrator.Client.Stacks.Reading;

/// <summary>
/// Parses <c>.env</c> and <c>env_file</c> files: one <c>NAME=value</c> per line. Quoted values may contain spaces,
/// <c>#</c> and newlines. In single quotes, the only escape is <c>\'</c>.
/// </summary>
/// <param name="lookUp">variables that take precedence over those of the files during interpolation</param>
/// <param name="values">the variables so far; receives this file's, with null for a name without a value</param>
internal sealed partial class EnvironmentFile(
    string source, ComposeFile file, Func<string, string?> lookUp, Dictionary<string, string?> values,
    ProblemList problems)
{
    private const string Export = "export ";

    private readonly string _text = source.ReplaceLineEndings("\n");
    private int _position;
    private int _line = 1;
    private string? _unset; // in the current entry

    /// <summary>Everything after the separator is the value, including quotes.</summary>
    public bool IsRaw { get; init; }

    /// <summary>The variables whose values differ from their raw text.</summary>
    public List<(string Name, SourceLocation Location)> Rewritten { get; } = [];

    /// <summary>The variables whose values lack that of an unset variable, each with the name of the latter.</summary>
    public Dictionary<string, string> Incomplete { get; init; } = [];

    public void Read()
    {
        while (_position < _text.Length)
            ReadEntry();
    }

    private void ReadEntry()
    {
        var location = new SourceLocation(file, _line);
        var line = RestOfLine();
        var trimmed = line.TrimStart();
        if (trimmed.Length == 0 || trimmed[0] == '#')
        {
            Skip(line.Length + 1);
            return;
        }
        var separator = line.AsSpan().IndexOfAny('=', ':'); // without one, the value comes from the known variables
        var name = (separator < 0 ? line : line[..separator]).Trim();
        if (name.StartsWith(Export, StringComparison.Ordinal))
            name = name[Export.Length..].TrimStart();
        if (!IsName(name))
        {
            // The error omits the line, which is often part of a multi-line secret such as a key.
            problems.Error(location, "the line does not start with a variable name: " + (line is ['\uFEFF', ..]
                ? "remove the byte order mark"
                : "write NAME=value, and put multi-line values in quotes"));
            Skip(line.Length + 1);
            return;
        }
        Skip(separator < 0 ? line.Length : separator + 1);
        try
        {
            _unset = null;
            values[name] = separator < 0 ? ValueOf(name) : ReadValue(location);
            Incomplete.Remove(name);
            if ((values[name] is null ? name : _unset) is { } unset)
                Incomplete[name] = unset;
            if (separator >= 0 && line[separator] == '=' && values[name] != line[(separator + 1)..])
                Rewritten.Add((name, location));
        }
        catch (FormatException e)
        {
            problems.Error(location, $"{name}: {e.Message}; text in single quotes is taken literally");
        }
        Skip(RestOfLine().Length + 1);
    }

    private static bool IsName(string text) =>
        text.Length > 0 && text.All(c => char.IsLetterOrDigit(c) || c is '_' or '.' or '-' or '(' or ')' or '[' or ']');

    private string ReadValue(SourceLocation location)
    {
        var raw = RestOfLine();
        if (IsRaw)
            return raw;
        // Look for a comment before skipping leading spaces, because a leading " #" also starts one.
        var unquoted = raw.Split(" #")[0];
        var line = raw.TrimStart();
        Skip(raw.Length - line.Length);
        if (line is ['"' or '\'', ..] && ReadQuoted(line[0], out var length) is { } quoted)
        {
            Skip(length);
            return line[0] == '\'' ? quoted.Replace("\\'", "'", StringComparison.Ordinal)
                : Expand(Unescape(quoted), location);
        }
        return Expand(unquoted.Trim(), location);
    }

    /// <returns>null when more than a comment follows the closing quote: then the quotes are part of the text</returns>
    private string? ReadQuoted(char quote, out int length)
    {
        var end = _position + 1;
        while (end < _text.Length && _text[end] != quote)
        {
            // In single quotes, a backslash before the value's last character escapes nothing, as in 'C:\'.
            var isEscape = _text[end] == '\\' && (quote == '"' || !EndsValue(end + 1));
            end += isEscape ? 2 : 1;
        }
        length = end + 1 - _position;
        if (end >= _text.Length)
            throw new FormatException($"the quote {quote} is never closed");
        return EndsValue(end) ? _text[(_position + 1)..end] : null;
    }

    /// <summary>Whether at most a comment follows the character at this position in its line.</summary>
    private bool EndsValue(int position)
    {
        var after = _text.AsSpan(Math.Min(position + 1, _text.Length));
        var lineEnd = after.IndexOf('\n');
        var rest = (lineEnd < 0 ? after : after[..lineEnd]).Trim();
        return rest.IsEmpty || rest[0] == '#';
    }

    private static string Unescape(string text) => EscapeSequence().Replace(text, match => match.Value[1] switch
    {
        'n' => "\n",
        'r' => "\r",
        't' => "\t",
        '$' => "$$",
        _ => match.Value[1..],
    });

    [GeneratedRegex(@"\\[nrt$""\\]")]
    private static partial Regex EscapeSequence();

    private string? ValueOf(string name)
    {
        if (lookUp(name) is null && values.GetValueOrDefault(name) is not null)
            _unset ??= Incomplete.GetValueOrDefault(name);
        return lookUp(name) ?? values.GetValueOrDefault(name);
    }

    private string Expand(string text, SourceLocation location) => VariableText.Expand(
        text, ValueOf,
        name =>
        {
            _unset = name;
            problems.Warning(location, $"the variable {name} is not set, so an empty string is used");
        },
        // The warning omits the name, which may be part of a password.
        onKept: () => problems.Warning(location, "a $ that no known variable follows is kept, although Docker Compose "
            + "would remove it with the next word: put the value in single quotes"));

    private string RestOfLine()
    {
        var end = _text.IndexOf('\n', _position);
        return _text[_position..(end < 0 ? _text.Length : end)];
    }

    private void Skip(int length)
    {
        var end = Math.Min(_position + length, _text.Length);
        _line += _text.AsSpan(_position, end - _position).Count('\n');
        _position = end;
    }
}
