using Microsoft.CodeAnalysis.CSharp.Syntax;
using Orchestrator.Core.Guesses;
using Orchestrator.Core.StoredData;
using Orchestrator.Tests.Support.Harness;

namespace Orchestrator.Tests.Unit.Rules;

/// <summary>A guess from an image's name supplies a default or a warning at admission, and decides nothing later.</summary>
[Category("Slow")]
public sealed class GuessTests
{
    [TestCase(nameof(DatabaseImages)), TestCase(nameof(ImageDefaults))]
    public void Only_the_API_uses_the_table_of_images(string type) =>
        Assert.That(UsersOf(type).Where(file => !file.IsIn("Core/Guesses", "Manager/Api")).Select(file => file.Path), Is.Empty);

    [Test]
    public void The_defaults_of_version_0_5_apply_only_where_it_has_stored_none() => Assert.That(
        UsersOf(nameof(UnstoredDefaults)).Select(file => Path.GetFileName(file.Path)),
        Is.EquivalentTo(["RevisionDefaults.cs", "SavedAssignments.cs"]));

    [TestCase(nameof(DataDirectory)), TestCase(nameof(ServerCommands)), TestCase("DumpCommands"), TestCase(nameof(DatabaseServers))]
    public void The_rules_for_stored_data_use_no_guess_that_may_change(string type) =>
        Assert.That(UsersOf(type).Where(file => file.IsIn("Core/StoredData")).Select(file => file.Path), Is.Empty);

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
