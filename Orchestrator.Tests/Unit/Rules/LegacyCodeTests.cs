using System.Text.RegularExpressions;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Orchestrator.Tests.Unit.Rules;

/// <summary>Code that only serves older releases is in one folder per part, and no denied request selects it.</summary>
[Category("Slow")]
public sealed class LegacyCodeTests
{
    private static readonly string[] Folders = ["Client/Legacy", "Control/Legacy", "Manager/Legacy"];

    private static readonly Regex Denial = new(@"\b(403|Forbidden|Status403Forbidden)\b");

    [Test]
    public void A_type_named_legacy_is_in_a_legacy_folder()
    {
        // The model's own records convert the texts that earlier releases stored.
        var others = SourceTree.Product.Where(file => !file.IsIn([.. Folders, "Core/Model"]));
        Assert.That(TypesIn(others), Has.None.Contains("Legacy"));
    }

    [Test]
    public void No_member_both_tests_for_a_denial_and_uses_legacy_code()
    {
        var legacy = SourceTree.Product.Where(file => file.IsIn(Folders)).ToList();
        var names = TypesIn(legacy).ToHashSet();
        var offences =
            from file in SourceTree.Product
            from member in file.Nodes.OfType<MemberDeclarationSyntax>()
            where member is BaseMethodDeclarationSyntax or PropertyDeclarationSyntax
            let tokens = member.DescendantTokens().Select(token => token.Text).ToList()
            where (legacy.Contains(file) || tokens.Exists(names.Contains)) && tokens.Exists(Denial.IsMatch)
            select $"{Path.GetFileNameWithoutExtension(file.Path)}.{(member as MethodDeclarationSyntax)?.Identifier}";
        // The first gives an error its code. The others use a default for what they cannot read, and select no other code.
        Assert.That(offences, Is.EquivalentTo((string[])["LegacyErrors.CodeOf", "LegacyOneShotRuns.HasFailedAsync", "NamespaceView.AllAsync", "RouteClient.GatewayPortsAsync"]));
    }

    private static IEnumerable<string> TypesIn(IEnumerable<SourceFile> files) => files
        .SelectMany(file => file.Nodes.OfType<BaseTypeDeclarationSyntax>())
        .Where(type => type.Parent is BaseNamespaceDeclarationSyntax).Select(type => type.Identifier.Text);
}
