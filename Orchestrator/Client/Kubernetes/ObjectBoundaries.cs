using System.Text.RegularExpressions;

namespace Orchestrator.Client.Kubernetes;

/// <summary>Finds where a Kubernetes object ends in the output of <c>cat *.yaml</c>, which may have no separators. If a
/// file lacks its final newline, the next file even starts in the same line: <c>port: 80apiVersion: v1</c>.</summary>
/// <remarks>A "mark" is a place where the next object may start: a <c>---</c>, a brace, or one of the top-level keys
/// apiVersion, kind, metadata and items.</remarks>
internal static partial class ObjectBoundaries
{
    /// <summary><c>kind:</c> or <c>{</c> at the start of a line, but not a template's <c>{{</c>.</summary>
    private const string MarkAtLineStart = @"^(?:---(?=\s|\z)|(?:apiVersion|kind|metadata|items)(?=:)|\{(?!\{))";

    /// <summary>A value of up to 99 characters, and then up to 9 blank or comment lines.</summary>
    private const string ValueToNextKey = @": .{1,99}\n(?> *(?:#.*)?\n){0,9}";

    /// <summary><c>80apiVersion: v1</c>: no space comes before the key, and a top-level key follows it.</summary>
    private const string MidLineApiVersion = $"(?<! )apiVersion(?={ValueToNextKey}(?:kind|data|items|metadata):)";

    private const string MidLineKind = $"(?<! )kind(?={ValueToNextKey}(?:apiVersion|metadata):)";

    /// <summary><c>80{"kind"</c>, but not a nested value such as <c>a: {"kind"</c> or <c>a: '{"kind"</c>.</summary>
    private const string MidLineJson = """(?<![ \[,:]| ["'])\{(?=\s{0,16}"(?:apiVersion|kind)")""";

    /// <returns>its end, and whether that is a guess, as no <c>---</c> or closing brace confirms it</returns>
    public static (int End, bool IsGuessed) EndOfObject(string text, int start)
    {
        start += LeadingCommentsAndSeparators().Match(text, start).Length;
        if (text.AsSpan(start) is ['{', not '{', ..])
            return (EndOfFlowMapping(text, start), false);
        var next = MarkAfterBlockMapping(text, start);
        return next is null ? (text.Length, false) : (next.Index, next.Value != "---");
    }

    /// <summary>The end of a JSON object or YAML flow mapping.</summary>
    private static int EndOfFlowMapping(string text, int start)
    {
        var depth = 0;
        foreach (Match token in BraceOrLiteral().Matches(text, start))
            if (token.Value == "{")
                depth++;
            else if (token.Value == "}" && --depth == 0)
                return token.Index + 1;
        return text.Length;
    }

    /// <summary>A block mapping ends at the next <c>---</c>. Once it has the keys of a complete object, it also ends
    /// where a JSON object or another block mapping starts.</summary>
    private static Match? MarkAfterBlockMapping(string text, int start)
    {
        HashSet<string> keys = [FirstKey().Match(text, start).Value];
        foreach (Match mark in Mark().Matches(text, Math.Min(start + 1, text.Length)))
        {
            if (mark.Value == "---" || (IsComplete(keys) && StartsObject(mark)))
                return mark;
            if (text[mark.Index - 1] == '\n') // only a key that starts a line belongs to the current object
                keys.Add(mark.Value);
        }
        return null;
    }

    private static bool IsComplete(HashSet<string> keys) =>
        keys.Contains("apiVersion") && keys.Contains("kind") && keys.Overlaps(["metadata", "items"]);

    /// <summary>Tells the start of another object from a key that this one repeats by mistake, which is later reported
    /// as a duplicate. Every object has apiVersion, kind, and metadata or items. So this mark and the next two must be
    /// three different keys, one of them apiVersion.</summary>
    private static bool StartsObject(Match mark)
    {
        if (mark.Value == "{")
            return true;
        var second = mark.NextMatch();
        HashSet<string> keys = [mark.Value, second.Value, second.NextMatch().Value];
        keys.IntersectWith(["apiVersion", "kind", "metadata", "items"]);
        return keys.Count == 3 && keys.Contains("apiVersion");
    }

    [GeneratedRegex($"{MarkAtLineStart}|{MidLineApiVersion}|{MidLineKind}|{MidLineJson}", RegexOptions.Multiline)]
    private static partial Regex Mark();

    [GeneratedRegex(@"\G(?>\s+|#.*|---(?=\s))*")]
    private static partial Regex LeadingCommentsAndSeparators();

    [GeneratedRegex(@"\G\w*")]
    private static partial Regex FirstKey();

    /// <summary>A brace; or a "string", 'string' or comment as a whole, so that its braces do not count.</summary>
    [GeneratedRegex("""[{}]|"(?>[^"\\\n]+|\\.)*"?|(?<=[\s\[{,])'[^'\n]*'?|(?<=\s)#.*""")]
    private static partial Regex BraceOrLiteral();
}
