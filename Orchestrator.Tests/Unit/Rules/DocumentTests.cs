using System.Text.RegularExpressions;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Orchestrator.Tests.Unit.Rules;

/// <summary>Every path, type and test that the documentation mentions must exist.</summary>
[Category("Slow")]
public sealed class DocumentTests
{
    private static readonly Regex Code = new("`([^`\n]+)`", RegexOptions.NonBacktracking);
    private static readonly Regex RepositoryPath =
        new(@"^(Orchestrator|Orchestrator\.Tests|scripts|samples|\.ci)/[\w./-]*$", RegexOptions.NonBacktracking);
    private static readonly Regex TypeName = new(@"^I?[A-Z][a-z]+([A-Z][a-z0-9]+)+$", RegexOptions.NonBacktracking);

    private static readonly Regex TestName = new("^[A-Z][a-z]*(_[A-Za-z0-9]+){2,}$", RegexOptions.NonBacktracking);

    private static readonly Lazy<HashSet<string>> Types = Declared<BaseTypeDeclarationSyntax>(type => type.Identifier.Text);
    private static readonly Lazy<HashSet<string>> Methods = Declared<MethodDeclarationSyntax>(method => method.Identifier.Text);

    private static Lazy<HashSet<string>> Declared<T>(Func<T, string> name) =>
        new(() => [.. SourceTree.All.SelectMany(file => file.Nodes.OfType<T>()).Select(name)]);

    private static IEnumerable<string> Documents =>
        Directory.EnumerateFiles(Path.Combine(SourceTree.RootDirectory, "docs"), "*.md", SearchOption.AllDirectories)
            .Select(path => Path.GetRelativePath(SourceTree.RootDirectory, path))
            .Order(StringComparer.Ordinal)
            .Prepend("ARCHITECTURE.md").Prepend("README.md");

    [TestCaseSource(nameof(Documents))]
    public void Every_path_and_type_that_a_document_names_exists(string document)
    {
        var names = Code.Matches(File.ReadAllText(Path.Combine(SourceTree.RootDirectory, document)))
            .Select(match => match.Groups[1].Value)
            .Distinct()
            .ToArray();
        var paths = names.Where(name => RepositoryPath.IsMatch(name))
            .Where(path => !Path.Exists(Path.Combine(SourceTree.RootDirectory, path)));
        var types = names.Where(name => TypeName.IsMatch(name) && !Types.Value.Contains(name));
        Assert.That(paths, Is.Empty, "paths");
        var tests = names.Where(name => TestName.IsMatch(name) && !Methods.Value.Contains(name));
        Assert.That(types, Is.Empty, "types");
        Assert.That(tests, Is.Empty, "tests");
    }

    [Test]
    public void Sources_and_documents_mention_no_issues_or_workspace_paths()
    {
        var foreign = new Regex(@"/work/|\bissue #?\d+\b|this session\b", RegexOptions.IgnoreCase | RegexOptions.NonBacktracking);
        var offences = SourceTree.Product
            .Where(file => foreign.IsMatch(file.Text))
            .Select(file => file.Path)
            .Concat(Documents
                .Where(name => foreign.IsMatch(File.ReadAllText(Path.Combine(SourceTree.RootDirectory, name)))));
        Assert.That(offences, Is.Empty);
    }
}
