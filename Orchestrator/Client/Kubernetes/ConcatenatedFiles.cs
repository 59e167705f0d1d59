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
    private int _partStart;
    private int _partLine = 1;

    /// <exception cref="ComposeException">the text is invalid or too large</exception>
    public static List<YamlValue> Read(string text, ComposeFile file, ProblemList problems)
    {
        text = text.Replace("\r\n", "\n", StringComparison.Ordinal).Replace('\r', '\n');
        var (splitter, unsplitProblems) = (new ConcatenatedFiles(text, file, problems), new ProblemList());
        if (TryRead(text, file, unsplitProblems) is not { } documents)
            return YamlReader.ReadAll(splitter.Split(), file, problems);
        foreach (var warning in unsplitProblems.All)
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
        while (_partStart < text.Length)
        {
            var offset = _partStart + LeadingCommentsAndSeparators().Match(text, _partStart).Length;
            var end = text.AsSpan(offset) is ['{', not '{', ..] ? EndOfFlowMapping(offset) : EndOfBlockMapping(offset);
            var part = text[_partStart..end];
            if (AttachedSeparator().Match(part) is { Success: true } dashes)
            {
                problems.Warning(LocationOf(_partStart + dashes.Index), "the --- at the end of this line is read as a "
                    + "separator after a file without a final newline");
                part = part[..dashes.Index];
            }
            yield return (part, _partLine);
            (_partLine, _partStart) = (LocationOf(end).Line, end);
        }
    }

    /// <summary>The end of a JSON object or YAML flow mapping. Braces in strings and comments do not count.</summary>
    private int EndOfFlowMapping(int offset)
    {
        var depth = 0;
        for (var token = BraceOrLiteral().Match(text, offset); token.Success; token = token.NextMatch())
            if (token.Value == "{")
                depth++;
            else if (token.Value == "}" && --depth == 0)
                return token.Index + 1;
        return text.Length;
    }

    /// <summary>A block mapping ends at the next <c>---</c>. Once it has apiVersion, kind, and metadata or items, it
    /// also ends where a JSON object or another block mapping starts.</summary>
    private int EndOfBlockMapping(int offset)
    {
        var keys = new HashSet<string>(StringComparer.Ordinal) { KeyAtOffset().Match(text, offset).Value };
        for (var next = SeparatorKeyOrBrace().Match(text, Math.Min(offset + 1, text.Length)); next.Success;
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

    /// <summary>Guesses that an object starts here if this key and the next two occurrences of apiVersion, kind,
    /// metadata or items are three different keys, and one of them is apiVersion.</summary>
    private bool StartsObject(int offset)
    {
        var keys = new HashSet<string>(StringComparer.Ordinal) { KeyAtOffset().Match(text, offset).Value };
        for (var next = SeparatorKeyOrBrace().Match(text, offset + 1); keys.Count < 3; next = next.NextMatch())
        {
            var isKey = next.Success && next.Value is not ("---" or "{");
            if (!isKey || !keys.Add(next.Value))
                return false; // the object has ended, or a key repeats
        }
        return keys.Contains("apiVersion");
    }

    private void RejectAttachedComment(int end)
    {
        if (AttachedComment().Match(text[_partStart..end]) is { Success: true } hash)
            throw problems.Fatal(LocationOf(_partStart + hash.Index), "the # in this line may belong to the value, or "
                + "start the next file: give each file a final newline, and separate the files with a line ---");
    }

    private SourceLocation LocationOf(int offset) => new(file, _partLine + text.AsSpan(_partStart..offset).Count('\n'));

    [GeneratedRegex(@"\G(?>\s+|#.*|---(?=\s))*")]
    private static partial Regex LeadingCommentsAndSeparators();

    [GeneratedRegex(@"\G\w*")]
    private static partial Regex KeyAtOffset();

    [GeneratedRegex("""[{}]|"(?>[^"\\\n]+|\\.)*"?|(?<=[\s\[{,])'[^'\n]*'?|(?<=\s)#.*""")]
    private static partial Regex BraceOrLiteral();

    /// <summary>Matches each place where an object may start. The four lines of the pattern match:
    /// (1) <c>---</c> or the key apiVersion, kind, metadata or items at the start of a line.
    /// (2) <c>80apiVersion: v1</c>: no space precedes the key's 10 letters, and a typical top-level key comes next.
    /// (3) <c>80kind: Pod</c>: the same rule for a key of 4 letters.
    /// (4) A brace that starts a line, except <c>{{</c>; or <c>80{"kind"</c>, unless that brace opens a nested value.
    /// The lookaheads give up after a value of 99 characters, 9 blank or comment lines, or 16 spaces.</summary>
    [GeneratedRegex(
        """
        ^---(?=\s|\z) | ^(?:apiVersion|kind|metadata|items)(?=:)
        | apiVersion(?<![ ].{10})(?=:[ ].{1,99}\n(?>[ ]*(?:\#.*)?\n){0,9}(?:kind|data|items|metadata):)
        | kind(?<![ ].{4})(?=:[ ].{1,99}\n(?>[ ]*(?:\#.*)?\n){0,9}(?:apiVersion|metadata):)
        | ^\{(?!\{) | \{(?<![ \[,:].|[ ]["'].)(?=\s{0,16}"(?:apiVersion|kind)")
        """, RegexOptions.Multiline | RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex SeparatorKeyOrBrace();

    /// <summary>Matches a <c>---</c> that is attached to a part's last line. The three lookarounds require that:
    /// (1) only blank lines and comments follow; (2) it comes directly after a value (<c>80---</c>), a PEM footer's
    /// five dashes, or another separator; (3) its line is not a comment.</summary>
    [GeneratedRegex(@"---(?=\n(?>\n|#.*)*\z)(?<=(?:[^-\s](?:-{5})?|(?:\A|\n)---)---)(?<!\n *#.*)")]
    private static partial Regex AttachedSeparator();

    /// <summary>Three dashes attached to a document's last value, outside a comment.</summary>
    [GeneratedRegex(@"---(?=\n*\z|\n---\s)(?<=[^-\s]---)(?<!#.*)")]
    private static partial Regex SeparatorInLastValue();

    /// <summary>An unquoted # directly after the last value of a part, as in <c>port: 80# next file</c>.</summary>
    [GeneratedRegex(@"(?<=\n)[^#""'\n]*[^#\s""']#.*\n(?>\n|#.*)*\z")]
    private static partial Regex AttachedComment();
}
