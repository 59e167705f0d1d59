using System.Text.RegularExpressions;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Orchestrator.Tests.Unit.Rules;

/// <summary>The compiler enforces the layers between the parts. These tests enforce those inside a part.</summary>
[Category("Slow")]
public sealed class ArchitectureTests
{
    /// <summary>Their records refer to each other freely, so their feature folders share one namespace.</summary>
    private static readonly string[] SharedNamespaces = ["Core/Model", "Contracts"];

    [TestCase("Core", "")]
    [TestCase("Contracts", "Core")]
    [TestCase("Raft", "Core")]
    [TestCase("Control", "Core")]
    [TestCase("Manager", "Contracts Control Core Raft")]
    [TestCase("NodeAgent", "Core")]
    [TestCase("Client", "Contracts Core")]
    public void A_part_references_only_the_parts_below_it(string part, string references)
    {
        var names = ProductAssemblies.All.Single(assembly => assembly.GetName().Name == $"Orchestrator.{part}")
            .GetReferencedAssemblies().Select(name => name.Name!.Split('.')).Where(name => name[0] == "Orchestrator");
        Assert.That(string.Join(' ', names.Select(name => name[1]).Order()), Is.EqualTo(references));
    }

    [TestCase("Core/Primitives", "Core.Primitives")]
    [TestCase("Core/Serialization", "Core.Primitives")]
    [TestCase("Core/Model", "Core.(Primitives|Serialization|Names|Options|Templating|Upgrades|StoredData)")]
    [TestCase("Raft", "Raft|Core.(Primitives|Serialization|Security|Transport|Access)")]
    [TestCase("Raft/Algorithm", "Core.Primitives")]
    [TestCase("Control/Store", "Core")]
    [TestCase("NodeAgent/Runtime", "Core|NodeAgent.Runtime")]
    [TestCase("NodeAgent/Gateway/Proxy", "Core|NodeAgent.Gateway.Proxy")]
    [TestCase("Client", "Client|Core.(Primitives|Names|Options|Images|Scheduling|Upgrades|StoredData)")]
    [TestCase("Client/Stacks", "Core|Client.Stacks")]
    [TestCase("Client/Kubernetes", "Core|Client.(Stacks|Kubernetes)")]
    [TestCase("Executable/Configuration", "Core|Raft|NodeAgent.Discovery")]
    [TestCase("Executable/DaemonHost", "Core|Executable.Configuration")]
    public void A_folder_uses_only_these_namespaces(string folder, string allowed)
    {
        var pattern = new Regex($@" uses Orchestrator\.({allowed})\b");
        Assert.That(FilesIn(folder).SelectMany(UsesOf).Where(use => !pattern.IsMatch(use)), Is.Empty);
    }

    [Test]
    public void The_rest_of_the_manager_does_not_use_the_API() => Assert.That(
        FilesIn("Manager").Where(file => !file.IsIn("Manager/Api")).SelectMany(UsesOf),
        Has.None.Contains("Orchestrator.Manager.Api"));

    [Test]
    public void A_namespace_is_its_folder()
    {
        var offences = SourceTree.All
            .Where(file => file.Root.Members.OfType<BaseNamespaceDeclarationSyntax>()
                .Any(space => space.Name.ToString() != NamespaceOf(file)))
            .Select(file => file.Path);
        Assert.That(offences, Is.Empty);
    }

    [Test]
    public void No_type_has_the_name_of_a_folder()
    {
        var folders = SourceTree.Product.SelectMany(file => file.Folder.Split('/')).ToHashSet();
        var offences = SourceTree.Product
            .SelectMany(file => file.Nodes.OfType<BaseTypeDeclarationSyntax>())
            .Select(type => type.Identifier.Text)
            .Where(folders.Contains);
        Assert.That(offences, Is.Empty);
    }

    [Test]
    public void A_folder_of_tests_has_the_name_of_a_folder_of_the_product()
    {
        string[] own =
        [
            "Applications", "Builders", "Chaos", "Compatibility", "Differential", "Harness", "Manual", "Operations",
            "Rules", "Samples", "Simulation", "Soak",
        ];
        var folders = SourceTree.Tests.Select(file => file.Folder.Split('/').ElementAtOrDefault(2)).OfType<string>();
        Assert.That(folders.Except(SourceTree.Product.SelectMany(file => file.Folder.Split('/'))), Is.EquivalentTo(own));
    }

    [TestCase("Core/Model")]
    [TestCase("Core/Names")]
    [TestCase("Core/Options")]
    [TestCase("Core/Scheduling")]
    [TestCase("Core/Templating")]
    [TestCase("Raft/Algorithm")]
    [TestCase("Control")]
    [TestCase("Client/Stacks")]
    [TestCase("Client/Kubernetes")]
    public void Pure_code_uses_no_task_logger_clock_or_stream(string folder)
    {
        string[] impure = ["Task", "ValueTask", "ILogger", "TimeProvider", "Stream", "Thread", "Console", "File", "Environment"];
        // The store's watch and proposals connect the pure code to the loops.
        var offences = FilesIn(folder)
            .Where(file => !file.IsIn("Control/Store/StateStore.cs", "Control/Store/TransactionProposals.cs"))
            .SelectMany(file => file.Nodes.OfType<SimpleNameSyntax>()
                .Where(name => impure.Contains(name.Identifier.Text) && IsType(name))
                .Select(name => $"{file.Path}: {name}"));
        Assert.That(offences, Is.Empty);
    }

    private static List<SourceFile> FilesIn(string folder)
    {
        var files = SourceTree.Product.Where(file => file.IsIn(folder)).ToList();
        Assert.That(files, Is.Not.Empty);
        return files;
    }

    private static string NamespaceOf(SourceFile file)
    {
        var shared = SharedNamespaces.FirstOrDefault(folder => file.IsIn(folder));
        return (shared is null ? file.Folder : $"Orchestrator/{shared}").Replace('/', '.');
    }

    private static bool IsType(SimpleNameSyntax name) => name.Parent switch
    {
        MemberAccessExpressionSyntax access => access.Expression == name,
        AssignmentExpressionSyntax { Parent: InitializerExpressionSyntax } property => property.Left != name,
        _ => true,
    };

    /// <summary>Using directives and qualified names.</summary>
    private static IEnumerable<string> UsesOf(SourceFile file) => file.Nodes
        .Where(node => node is QualifiedNameSyntax or MemberAccessExpressionSyntax
            && node.Parent is not (QualifiedNameSyntax or MemberAccessExpressionSyntax or BaseNamespaceDeclarationSyntax)
            && node.GetFirstToken().Text == "Orchestrator")
        .Select(name => $"{file.Path} uses {name}");
}
