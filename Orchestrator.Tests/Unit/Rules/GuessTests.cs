using Microsoft.CodeAnalysis.CSharp.Syntax;
using Orchestrator.Core.StoredData;
using Orchestrator.Manager.Admission;
using Orchestrator.Tests.Support.Harness;

namespace Orchestrator.Tests.Unit.Rules;

/// <summary>A guess from an image's name supplies a default or a warning at admission, and decides nothing later.</summary>
[Category("Slow")]
public sealed class GuessTests
{
    private static readonly HashSet<string> Guesses =
        [.. typeof(ImageDefaults).Assembly.GetTypes().Where(type => type is { IsNested: false } && type.Namespace == typeof(ImageDefaults).Namespace).Select(type => type.Name)];

    [Test]
    public void Only_the_API_and_the_intake_of_facts_use_the_guesses()
    {
        var users = SourceTree.Product.Where(file => !file.IsIn("Manager/Api", "Manager/Admission"))
            .Where(file => file.Nodes.OfType<NameSyntax>().Any(name => name.ToString() == typeof(ImageDefaults).Namespace)
                || file.Nodes.OfType<SimpleNameSyntax>().Any(name => Guesses.Contains(name.Identifier.Text)));
        Assert.That(users.Select(file => Path.GetFileName(file.Path)), Is.EquivalentTo(["StatusDecision.cs", "DispatchingEndpoints.cs"]));
    }

    [Test]
    public void Controllers_and_agents_cannot_reference_the_guesses() => Assert.That(
        new[] { typeof(ServiceSpec), typeof(Control.Store.StateSnapshot), typeof(NodeAgent.Agent) }
            .SelectMany(type => type.Assembly.GetReferencedAssemblies().Append(type.Assembly.GetName())).Select(name => name.Name),
        Has.None.EqualTo(typeof(ImageDefaults).Assembly.GetName().Name));

    [Test]
    public void The_defaults_of_version_0_5_apply_only_where_it_has_stored_none() => Assert.That(
        UsersOf(nameof(UnstoredDefaults)).Select(file => Path.GetFileName(file.Path)),
        Is.EquivalentTo(["RevisionDefaults.cs", "SavedAssignments.cs"]));

    [Test]
    public void The_manual_prints_the_table_and_the_table_gains_no_names()
    {
        var page = File.ReadAllLines($"{Programs.RepositoryRoot}/docs/reference/services.md");
        var rows = page.SkipWhile(line => !line.StartsWith("| Database | Image names", StringComparison.Ordinal))
            .Skip(2).TakeWhile(line => line.Length > 0).Select(line => line.Split('`').Where((_, index) => index % 2 == 1).Order());
        var kinds = DatabaseImages.Table.GroupBy(entry => entry.Value, entry => entry.Key).OrderBy(kind => kind.Key);
        Assert.That(rows, Is.EqualTo(kinds.Select(kind => kind.Order())));
        Assert.That(DatabaseImages.Table, Has.Count.EqualTo(18));
    }

    private static List<SourceFile> UsersOf(string type)
    {
        var users = SourceTree.Product
            .Where(file => file.Nodes.OfType<IdentifierNameSyntax>().Any(name => name.Identifier.Text == type)).ToList();
        Assert.That(users, Is.Not.Empty);
        return users;
    }
}
