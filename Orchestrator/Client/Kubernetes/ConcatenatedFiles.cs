using System.Text.RegularExpressions;
using Orchestrator.Client.Stacks;
using Orchestrator.Client.Stacks.Reading;

namespace Orchestrator.Client.Kubernetes;

/// <summary>Reads the output of <c>cat *.yaml</c>, which may lack separators and final newlines. If the text does not
/// parse, it is split wherever a new object appears to start.</summary>
/// <remarks>If a file lacks its final newline, the first line of the next file is attached to its last value, as in
/// <c>port: 80---</c> or <c>port: 80apiVersion: v1</c>.</remarks>
internal sealed partial class ConcatenatedFiles(string text, ComposeFile file, ProblemList problems)
{
    /// <summary>The offset and line number of the current part.</summary>
    private int _start;
    private int _line = 1;

    /// <exception cref="ComposeException">the text is invalid or too large</exception>
    public static List<YamlValue> Read(string text, ComposeFile file, ProblemList problems)
    {
        text = text.Replace("\r\n", "\n", StringComparison.Ordinal).Replace('\r', '\n');
        var (splitter, firstProblems) = (new ConcatenatedFiles(text, file, problems), new ProblemList());
        if (TryRead(text, file, firstProblems) is not { } documents)
            return YamlReader.ReadAll(splitter.Split(), file, problems);
        foreach (var warning in firstProblems.All)
            problems.Warning(warning.Location, warning.Text);
        if (SeparatorInLastValue().Match(text) is { Success: true } dashes)
            problems.Warning(splitter.LocationOf(dashes.Index),
                "the --- at the end of this line is part of the value: if "
                + "it separates two files, add a final newline to the first");
        return documents;
    }

    private static List<YamlValue>? TryRead(string text, ComposeFile file, ProblemList problems)
    {
        try
        {
            var documents = YamlReader.ReadAll([(text, 1)], file, problems);
            return problems.HasErrors ? null : documents;
        }
        catch (ComposeException)
        {
            return null;
        }
    }

    private IEnumerable<(string Text, int Line)> Split()
    {
        while (_start < text.Length)
        {
            var offset = _start + LeadingCommentsAndSeparators().Match(text, _start).Length;
            var end = text.AsSpan(offset) is ['{', not '{', ..] ? EndOfFlowMapping(offset) : EndOfBlockMapping(offset);
            var part = text[_start..end];
            if (AttachedSeparator().Match(part) is { Success: true } dashes)
            {
                problems.Warning(LocationOf(_start + dashes.Index), "the --- at the end of this line is read as a "
                    + "separator after a file without a final newline");
                part = part[..dashes.Index];
            }
            yield return (part, _line);
            (_line, _start) = (LocationOf(end).Line, end);
        }
    }

    /// <summary>The end of a JSON object or YAML flow mapping. Braces in strings and comments do not count.</summary>
    private int EndOfFlowMapping(int offset)
    {
        var depth = 0;
        for (var token = BraceOrLiteral().Match(text, offset); token.Success; token = token.NextMatch())
        {
            if (token.Value == "{")
                depth++;
            else if (token.Value == "}" && --depth == 0)
                return token.Index + 1;
        }
        return text.Length;
    }

    /// <summary>The end of a block mapping: the next <c>---</c>, or the start of another object once this one has all
    /// of its required top-level keys.</summary>
    private int EndOfBlockMapping(int offset)
    {
        var keys = new HashSet<string>(StringComparer.Ordinal) { KeyAtOffset().Match(text, offset).Value };
        for (var next = PossibleObjectStart().Match(text, Math.Min(offset + 1, text.Length)); next.Success;
            next = next.NextMatch())
        {
            if (next.Value == "---")
                return next.Index;
            var isComplete = keys.Contains("apiVersion") && keys.Contains("kind")
                && (keys.Contains("metadata") || keys.Contains("items"));
            if (isComplete && (next.Value == "{" || StartsObject(next.Index)))
            {
                RejectAttachedComment(next.Index);
                return next.Index;
            }
            if (text[next.Index - 1] == '\n') // only a key that starts a line belongs to the current object
                keys.Add(next.Value);
        }
        return text.Length;
    }

    /// <summary>Assumes a new object if the next three top-level keys differ and include <c>apiVersion</c>.</summary>
    private bool StartsObject(int offset)
    {
        var keys = new HashSet<string>(StringComparer.Ordinal) { KeyAtOffset().Match(text, offset).Value };
        var next = PossibleObjectStart().Match(text, offset + 1);
        while (next.Success && next.Value is not ("---" or "{") && keys.Count < 3 && keys.Add(next.Value))
            next = next.NextMatch();
        return keys.Count == 3 && keys.Contains("apiVersion");
    }

    private void RejectAttachedComment(int end)
    {
        if (AttachedComment().Match(text[_start..end]) is { Success: true } comment)
            throw problems.Fatal(LocationOf(_start + comment.Index), "the # in this line may belong to the value, or "
                + "start the next file: give each file a final newline, and separate the files with a line ---");
    }

    private SourceLocation LocationOf(int offset) => new(file, _line + text.AsSpan(_start..offset).Count('\n'));

    [GeneratedRegex(@"\G(?>\s+|#.*|---(?=\s))*")]
    private static partial Regex LeadingCommentsAndSeparators();

    [GeneratedRegex(@"\G\w*")]
    private static partial Regex KeyAtOffset();

    [GeneratedRegex("""[{}]|"(?>[^"\\\n]+|\\.)*"?|(?<=[\s\[{,])'[^'\n]*'?|(?<=\s)#.*""")]
    private static partial Regex BraceOrLiteral();

    /// <summary>
    /// Where an object may start. The pattern's lines match: (1) <c>---</c> or an identifying key that starts a line;
    /// (2) an attached <c>apiVersion</c> and (3) an attached <c>kind</c>, with no space before it and another top-level
    /// key after it; (4) a JSON object's brace that starts a line, or is attached and does not start a value.
    /// </summary>
    [GeneratedRegex(
        """
        ^---(?=\s|\z) | ^(?:apiVersion|kind|metadata|items)(?=:)
        | apiVersion(?<![ ].{10})(?=:[ ].{1,99}\n(?>[ ]*(?:\#.*)?\n){0,9}(?:kind|data|items|metadata):)
        | kind(?<![ ].{4})(?=:[ ].{1,99}\n(?>[ ]*(?:\#.*)?\n){0,9}(?:apiVersion|metadata):)
        | ^\{(?!\{) | \{(?<![ \[,:].|[ ]["'].)(?=\s{0,16}"(?:apiVersion|kind)")
        """, RegexOptions.Multiline | RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex PossibleObjectStart();

    /// <summary>A final <c>---</c> that is attached to a value, to a separator, or to the end of a PEM block.</summary>
    [GeneratedRegex(@"---(?=\n(?>\n|#.*)*\z)(?<=(?:[^-\s](?:-{5})?|(?:\A|\n)---)---)(?<!\n *#.*)")]
    private static partial Regex AttachedSeparator();

    /// <summary>Three dashes attached to a document's last value, outside a comment.</summary>
    [GeneratedRegex(@"---(?=\n*\z|\n---\s)(?<=[^-\s]---)(?<!#.*)")]
    private static partial Regex SeparatorInLastValue();

    /// <summary>An unquoted # directly after the value in the last line that has a value.</summary>
    [GeneratedRegex(@"(?<=\n)[^#""'\n]*[^#\s""']#.*\n(?>\n|#.*)*\z")]
    private static partial Regex AttachedComment();
}
