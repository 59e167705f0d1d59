using System.Text.RegularExpressions;
using Orchestrator.Client.Stacks;
using Orchestrator.Client.Stacks.Reading;

namespace Orchestrator.Client.Kubernetes;

/// <summary>Reads the output of <c>cat *.yaml</c>, which may lack separators and final newlines. If the text does not
/// parse, it is split wherever a new object appears to start.</summary>
/// <remarks>If a file lacks its final newline, the first line of the next file is attached to its last value, as in
/// <c>port: 80---</c> or <c>port: 80apiVersion: v1</c>.</remarks>
internal static partial class ConcatenatedFiles
{
    private const string OnlyCommentsToEnd = @"\n(?>\n|#.*)*\z";

    /// <exception cref="ComposeException">the text is invalid or too large</exception>
    public static List<YamlValue> Read(string text, ComposeFile file, ProblemList problems)
    {
        text = text.Replace("\r\n", "\n", StringComparison.Ordinal).Replace('\r', '\n');
        var unsplitProblems = new ProblemList();
        if (TryRead(text, file, unsplitProblems) is not { } documents)
            return YamlReader.ReadAll(Split(text, file, problems), file, problems);
        foreach (var warning in unsplitProblems.All)
            problems.Warning(warning.Location, warning.Text);
        if (SeparatorInLastValue().Match(text) is { Success: true } dashes)
            problems.Warning(LocationOf(dashes, text, file, firstLine: 1), "the --- at the end of this line is part "
                + "of the value: if it separates two files, add a final newline to the first");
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

    private static IEnumerable<(string Text, int Line)> Split(string text, ComposeFile file, ProblemList problems)
    {
        for (var (start, line) = (0, 1); start < text.Length;)
        {
            var (end, isGuessed) = ObjectBoundaries.EndOfObject(text, start);
            var part = text[start..end];
            if (isGuessed && AttachedComment().Match(part) is { Success: true } hash)
                throw problems.Fatal(LocationOf(hash, part, file, line), "the # in this line may belong to the value, "
                    + "or start the next file: give each file a final newline, and separate the files with a line ---");
            var dashes = AttachedSeparator().Match(part);
            if (dashes.Success)
                problems.Warning(LocationOf(dashes, part, file, line), "the --- at the end of this line is read as a "
                    + "separator after a file without a final newline");
            yield return (dashes.Success ? part[..dashes.Index] : part, line);
            (start, line) = (end, line + part.AsSpan().Count('\n'));
        }
    }

    private static SourceLocation LocationOf(Match match, string text, ComposeFile file, int firstLine) =>
        new(file, firstLine + text.AsSpan(0, match.Index).Count('\n'));

    /// <summary>A <c>---</c> at the end of a part's last value: after the value (<c>80---</c>), after a PEM footer's
    /// five dashes, or after another separator. It does not match in a comment, or in the PEM footer itself.</summary>
    [GeneratedRegex($@"(?<=[^-\s]|[^-\s]-----|\A---|\n---)---(?={OnlyCommentsToEnd})(?<!\n *#.*)")]
    private static partial Regex AttachedSeparator();

    /// <summary><c>80---</c> at the end of a document, but not <c>80----</c> or <c>80 # note---</c>.</summary>
    [GeneratedRegex(@"(?<=[^-\s])---(?=\n*\z|\n---\s)(?<!#.*)")]
    private static partial Regex SeparatorInLastValue();

    /// <summary>A part's last value with a # directly after it: <c>port: 80# next file</c>, but not
    /// <c>port: 80 # note</c> or <c>color: "a#b"</c>.</summary>
    [GeneratedRegex($"""(?<=\n)[^#"'\n]*[^#\s"']#.*{OnlyCommentsToEnd}""")]
    private static partial Regex AttachedComment();
}
