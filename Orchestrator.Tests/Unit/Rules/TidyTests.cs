using System.Text.RegularExpressions;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Orchestrator.Tests.Unit.Rules;

/// <summary>Habits that keep the code readable.</summary>
[Category("Slow")]
public sealed class TidyTests
{
    private const int LongestLine = 120;
    private const int MaxConstructorParameters = 5;

    /// <summary>A parser older than the compiler would hide code from the rules.</summary>
    [Test]
    public void The_rules_can_parse_every_source() => Assert.That(
        SourceTree.All.Where(file => file.Root.ContainsDiagnostics).Select(file => file.Path), Is.Empty);

    [Test]
    public void Lines_have_at_most_120_columns()
    {
        var offences = SourceTree.Product.SelectMany(file => file.Lines
            .Select((line, at) => new { line, at })
            .Where(found => found.line.Length > LongestLine)
            .Select(found => $"{file.Path}:{found.at + 1} has {found.line.Length} columns"));
        Assert.That(offences, Is.Empty);
    }

    [Test]
    public void Constructors_take_few_parameters()
    {
        var offences = SourceTree.Product.SelectMany(file => file.Nodes
            .Where(node => ParametersOf(node) is { } parameters && parameters.Parameters.Count > MaxConstructorParameters)
            .Where(node => node is not RecordDeclarationSyntax)
            .Select(node => $"{file.Path}: {node.ToString().Split('\n')[0]}"));
        Assert.That(offences, Is.Empty);
    }

    [Test]
    public void The_product_has_no_todo_markers()
    {
        var mark = new Regex(@"\b(TODO|FIXME|HACK|XXX)\b", RegexOptions.NonBacktracking);
        var offences = SourceTree.Product.Where(file => mark.IsMatch(file.Text)).Select(file => file.Path);
        Assert.That(offences, Is.Empty);
    }

    [Test]
    public void A_suppressed_warning_says_why()
    {
        var offences = SourceTree.All.SelectMany(file => file.Lines
            .Where(line => line.TrimStart().StartsWith("#pragma warning disable", StringComparison.Ordinal) && !line.Contains("//", StringComparison.Ordinal))
            .Select(line => $"{file.Path}: {line.Trim()}"));
        Assert.That(offences, Is.Empty);
    }

    [Test]
    public void Partial_is_for_source_generators_only()
    {
        string[] generators = ["LoggerMessage", "GeneratedRegex", "JsonSerializable", "LibraryImport", "JsonSourceGenerationOptions"];
        var offences = SourceTree.All.SelectMany(file => file.Nodes.OfType<TypeDeclarationSyntax>()
            .Where(type => type.Modifiers.Any(SyntaxKind.PartialKeyword))
            .Where(type => !type.DescendantNodesAndSelf().OfType<AttributeSyntax>()
                .Any(attribute => generators.Contains(attribute.Name.ToString())))
            .Select(type => $"{file.Path}: {type.Identifier}"));
        Assert.That(offences, Is.Empty);
    }

    [Test]
    public void No_regions_events_or_async_void()
    {
        var offences = SourceTree.Product.SelectMany(file => file.Root.DescendantNodes(descendIntoTrivia: true)
            .Where(node => node is RegionDirectiveTriviaSyntax or EventFieldDeclarationSyntax
                    or EventDeclarationSyntax { ExplicitInterfaceSpecifier: null } // a package's interface may require one
                || node is MethodDeclarationSyntax { ReturnType: PredefinedTypeSyntax { Keyword.RawKind: (int)SyntaxKind.VoidKeyword } } method
                    && method.Modifiers.Any(SyntaxKind.AsyncKeyword))
            .Select(node => $"{file.Path}: {node.ToString().Split('\n')[0]}"));
        Assert.That(offences, Is.Empty);
    }

    private static ParameterListSyntax? ParametersOf(SyntaxNode node) => node switch
    {
        ConstructorDeclarationSyntax constructor => constructor.ParameterList,
        TypeDeclarationSyntax type => type.ParameterList,
        _ => null,
    };
}
