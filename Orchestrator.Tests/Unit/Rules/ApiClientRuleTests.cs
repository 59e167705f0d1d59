using System.Text.RegularExpressions;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Orchestrator.Contracts;

namespace Orchestrator.Tests.Unit.Rules;

/// <summary>Keeps routes, JSON metadata and the text of server errors out of the commands.</summary>
[Category("Slow")]
public sealed class ApiClientRuleTests
{
    private static IEnumerable<SourceFile> Cli => SourceTree.Product.Where(file =>
        file.IsIn("Client") && !file.IsIn("Client/Stacks", "Client/Kubernetes"));

    [Test]
    public void Only_typed_clients_use_the_transport_or_JSON_metadata()
    {
        const string transport = @"\b(ApiQuery|ApiBody|WireJson|JsonTypeInfo|\w+Json\.Wire)\b"
            + @"|[Aa]pi\s*\.(Get|GetDocument|Post|Delete|Stream|Download|Upload)Async\b";
        var users = Cli.Where(file => !file.IsIn("Client/Transport", "Client/Rendering"))
            .SelectMany(file => file.Nodes.OfType<TypeDeclarationSyntax>())
            .Where(type => Regex.IsMatch(type.ToString(), transport)).Select(type => type.Identifier.Text);
        Assert.That(users, Is.Not.Empty.And.All.EndsWith("Client"));
    }

    [Test]
    public void Only_the_fallback_for_Docker_matches_on_error_text()
    {
        var users = Cli.Where(file => Regex.IsMatch(
            file.Text, @"\b[Mm]essage[?!]?\.(Contains|StartsWith|EndsWith|IndexOf)\(|catch .* when .*\.Message\b"));
        Assert.That(users.Select(file => file.Path), Is.Not.Empty.And.All.EqualTo("Orchestrator/Client/Transport/DockerMessages.cs"));
    }

    /// <summary>The generated <c>Default</c> instance lacks the settings of the API.</summary>
    [Test]
    public void The_JSON_context_of_a_resource_is_used_through_Wire()
    {
        var defaults = typeof(WireJson).Assembly.GetTypes()
            .Where(type => type.Namespace == typeof(WireJson).Namespace && type.BaseType == typeof(WireJson).BaseType)
            .Where(type => type != typeof(WireJson)).Select(type => $@"\b{type.Name}\.Default\b");
        var pattern = new Regex(string.Join('|', defaults));
        Assert.That(SourceTree.Product.Where(file => pattern.IsMatch(file.Text)).Select(file => file.Path), Is.Empty);
    }

    [Test]
    public void The_API_page_lists_exactly_the_error_codes()
    {
        var section = File.ReadAllText(Path.Combine(SourceTree.RootDirectory, "docs/reference/api.md")).Split("\n## ")
            .Single(text => text.StartsWith("Error codes", StringComparison.Ordinal));
        Assert.That(
            Regex.Matches(section, @"^\| `(\w+)`", RegexOptions.Multiline).Select(row => row.Groups[1].Value),
            Is.EquivalentTo(typeof(ErrorCodes).GetFields().Select(code => code.GetRawConstantValue())));
    }
}
