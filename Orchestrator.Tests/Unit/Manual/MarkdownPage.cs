using System.Text.RegularExpressions;
using Orchestrator.Tests.Unit.Rules;

namespace Orchestrator.Tests.Unit.Manual;

/// <param name="Name">the path from the repository's root</param>
internal sealed record MarkdownPage(string Name, string Text)
{
    private static readonly Regex Fence = new(@"^ *```(\w*).*\n((?s:.*?))^ *```$", RegexOptions.Multiline);
    private static readonly Regex Span = new(@"(?<!\\)`([^`]+)`");

    public static IReadOnlyList<MarkdownPage> All => field ??=
    [
        .. from file in Directory.EnumerateFiles(SourceTree.RootDirectory, "*.md")
            .Concat(Below("docs")).Concat(Below("samples")).Concat(Below(".github"))
        select new MarkdownPage(Path.GetRelativePath(SourceTree.RootDirectory, file), File.ReadAllText(file)),
    ];

    public bool IsGuide => Name.Split('/') is ["docs", not ("reference" or "internals"), _];

    public IEnumerable<string> CodeSpans => Span.Matches(Prose).Select(span => span.Groups[1].Value.Replace('\n', ' '));

    /// <summary>The lines of code blocks without prompts and output, with continuation lines joined.</summary>
    public IEnumerable<string> CodeLines =>
        from block in Fence.Matches(Text)
        let language = block.Groups[1].Value
        where language != "text"
        from line in block.Groups[2].Value.Replace("\\\n", " ", StringComparison.Ordinal).Split('\n')
        let prompt = Regex.Match(line, @"^ *([\w@-]+#|[\w@-]*\$) ")
        where prompt.Success || language != "console"
        select line[prompt.Length..];

    /// <summary>Links within the repository. The anchor is empty for a whole page.</summary>
    public IEnumerable<(string File, string Anchor)> Links =>
        from link in Regex.Matches(Span.Replace(Prose, ""), @"(?:\]\(|^\[.+\]: )(?![a-z]+:)([^)#\s]*)#?([^)\s]*)", RegexOptions.Multiline)
        let target = link.Groups[1].Value
        select (target.Length == 0 ? Name : Path.GetFullPath($"/{Name}/../{target}")[1..], link.Groups[2].Value);

    /// <summary>As GitHub derives them from the headings.</summary>
    public IEnumerable<string> Anchors => Regex.Matches(Prose, "^#+ (.*)", RegexOptions.Multiline)
        .Select(heading => string.Concat(heading.Groups[1].Value.Select(char.ToLowerInvariant)))
        .GroupBy(heading => Regex.Replace(heading, @"[^\w -]", "").Replace(' ', '-'))
        .SelectMany(same => same.Select((_, index) => index == 0 ? same.Key : $"{same.Key}-{index}"));

    private string Prose => Fence.Replace(Text, "");

    private static IEnumerable<string> Below(string folder) =>
        Directory.EnumerateFiles(Path.Combine(SourceTree.RootDirectory, folder), "*.md", SearchOption.AllDirectories);
}
