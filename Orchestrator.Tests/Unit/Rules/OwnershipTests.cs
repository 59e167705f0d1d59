using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Orchestrator.Tests.Unit.Rules;

/// <summary>Restricts which folders may access system resources.</summary>
[Category("Slow")]
public sealed class OwnershipTests
{
    private const string Lego = "Manager/Leader/Certificates/Lego";

    private static readonly string[] FileOwners =
    [
        "Core/Audit", "Core/Plugins", "Core/Primitives", "Core/Security", "Raft", "Manager/Usage/History", "NodeAgent",
        "Client", "Executable", Lego, "Manager/LogArchive",
    ];

    private static readonly Dictionary<string, string[]> Owners = new()
    {
        ["Console"] = ["Client/CommandLine", "Core/Primitives/Tunnels/LocalTerminal.cs", "Executable", "Tool"],
        ["Environment"] =
        [
            "Client", "Executable", "NodeAgent/Runtime", "NodeAgent/Networks", "NodeAgent/Gateway", "NodeAgent/Backups/Restic", Lego,
            "Core/Primitives/Linux/ChildProcess.cs", // searches PATH in place of .NET
        ],
        ["File"] = FileOwners,
        ["Directory"] = FileOwners,
        ["ChildProcess"] =
            ["Core/Plugins", "Core/Primitives/Linux", "NodeAgent/Runtime", "NodeAgent/Networks", "NodeAgent/Gateway", "NodeAgent/Backups/Restic", Lego, "Client", "Executable"],
        ["Process"] = ["Core/Primitives", "NodeAgent/Runtime", "Executable"],
        ["RandomNumberGenerator"] = ["Core/Primitives", "Core/Recovery", "Core/Security", "Executable/Composition"],
        ["Assembly"] = ["Client", "Executable"],
    };

    [Test]
    public void Console_files_environment_processes_and_randomness_are_used_by_their_owners_only()
    {
        var offences = SourceTree.Product.SelectMany(file => file.Nodes
            .OfType<MemberAccessExpressionSyntax>()
            .Select(access => access.Expression)
            .OfType<IdentifierNameSyntax>()
            .Where(name => Owners.TryGetValue(name.Identifier.Text, out var owners) && !file.IsIn(owners))
            .Select(name => $"{file.Path}: {name.Parent}"));
        Assert.That(offences, Is.Empty);
    }

    [Test]
    public void Exceptions_of_every_kind_are_caught_only_at_the_top_of_a_loop_or_with_a_filter()
    {
        var offences = SourceTree.Product.SelectMany(file => file.Nodes.OfType<CatchClauseSyntax>()
            .Where(clause => clause.Declaration is { Type: IdentifierNameSyntax { Identifier.Text: "Exception" } }
                && clause.Filter is null && !Rethrows(clause) && !IsTopOfALoop(file, clause))
            .Select(clause => $"{file.Path}: {clause.Parent!.Parent!.Parent!.ToString().Split('\n')[0]}"));
        Assert.That(offences, Is.Empty);
    }

    private static bool Rethrows(CatchClauseSyntax clause) =>
        clause.DescendantNodes().Any(node => node is ThrowStatementSyntax or ThrowExpressionSyntax);

    private static bool IsTopOfALoop(SourceFile file, CatchClauseSyntax clause) =>
        file.IsIn("Executable/EntryPoints", "Executable/Listeners", "Executable/DaemonHost", "Executable/WebUi")
        || file.Path.Contains("Middleware", StringComparison.Ordinal)
        || clause.ToString().Contains("Log", StringComparison.Ordinal);
}
