using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Orchestrator.Tests.Support.Harness;

namespace Orchestrator.Tests.Unit.Rules;

/// <summary>One source file, parsed.</summary>
/// <param name="Path">Relative to the repository root, with forward slashes.</param>
internal sealed record SourceFile(string Path, string Text, CompilationUnitSyntax Root)
{
    /// <summary>The folder, <c>Orchestrator/Raft/Log</c>.</summary>
    public string Folder => Path[..Path.LastIndexOf('/')];

    public string[] Lines => Text.Split('\n');

    /// <summary>Cached, because walking the trees again for each rule takes seconds.</summary>
    public SyntaxNode[] Nodes { get; } = [.. Root.DescendantNodes()];

    /// <param name="paths">files or folders below <c>Orchestrator</c>, such as <c>Control/Store</c></param>
    public bool IsIn(params string[] paths) =>
        paths.Any(path => $"{Path}/".StartsWith($"Orchestrator/{path}/", StringComparison.Ordinal));
}

/// <summary>The repository's own sources, for the tests that keep its rules.</summary>
internal static class SourceTree
{
    private static readonly CSharpParseOptions WithoutDocumentation = new(documentationMode: DocumentationMode.None);

    // Lazy, because parsing takes seconds and test discovery needs only the root directory.
    private static readonly Lazy<ImmutableArray<SourceFile>> ProductFiles = new(() => [.. Read("Orchestrator").Where(file => !file.IsIn("Generator"))]);
    private static readonly Lazy<ImmutableArray<SourceFile>> TestFiles = new(() => Read("Orchestrator.Tests"));

    public static string RootDirectory => Programs.RepositoryRoot;

    public static ImmutableArray<SourceFile> Product => ProductFiles.Value;

    public static ImmutableArray<SourceFile> Tests => TestFiles.Value;

    public static ImmutableArray<SourceFile> All => [.. Product, .. Read("Orchestrator/Generator"), .. Tests];

    private static ImmutableArray<SourceFile> Read(string project) =>
    [
        .. Directory.EnumerateFiles(Path.Combine(RootDirectory, project), "*.cs", SearchOption.AllDirectories)
            .Select(path => Path.GetRelativePath(RootDirectory, path).Replace('\\', '/'))
            .Where(path => !path.Contains("/obj/", StringComparison.Ordinal) && !path.Contains("/bin/", StringComparison.Ordinal))
            .Order(StringComparer.Ordinal)
            .Select(Parse),
    ];

    private static SourceFile Parse(string path)
    {
        var text = File.ReadAllText(Path.Combine(RootDirectory, path));
        return new SourceFile(path, text, CSharpSyntaxTree.ParseText(text, WithoutDocumentation).GetCompilationUnitRoot());
    }
}
