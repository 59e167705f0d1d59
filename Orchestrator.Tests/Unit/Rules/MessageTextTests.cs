using System.Text.RegularExpressions;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Orchestrator.Tests.Unit.Rules;

/// <summary>No decision reads a message's text. Testing for an empty message or for a changed one is allowed.</summary>
[Category("Slow")]
public sealed class MessageTextTests
{
    private static readonly string[] Conversions = ["Core/StoredData/StoredMessages.cs", "Client/Transport/DockerMessages.cs"];

    /// <summary>They turn the errors of other programs and libraries into typed results or better messages.</summary>
    private static readonly string[] EdgeParsers =
    [
        "Client/Stacks/Planning/Section.cs", "Client/Stacks/Reading/YamlReader.cs", "Manager/Api/Oidc/SignInFlows.cs",
        "Manager/Leader/Backups/LoaderErrors.cs",
        "Manager/Leader/Webhooks/NatsPublisher.cs", "NodeAgent/Networks/Firewall/HostFirewall.cs",
        "NodeAgent/Runtime/Docker/EngineAttachments.cs", "NodeAgent/Runtime/Docker/EngineFailures.cs",
    ];

    private static readonly Regex TextName = new("^(message|error|err|reason|notice|warning|problem|why)$|(Message|Error|Err|Reason|Notice|Warning|Problem)$");

    private static readonly string[] Searches = ["StartsWith", "EndsWith", "Contains", "IndexOf", "LastIndexOf", "Equals"];

    [Test]
    public void Only_the_conversions_and_the_edge_parsers_match_on_messages()
    {
        var found = SourceTree.Product.SelectMany(file => MatchesIn(file.Nodes).Select(match => (File: file, Match: match))).ToList();
        Assert.That(
            found.Where(one => !one.File.IsIn([.. Conversions, .. EdgeParsers])).Select(one => $"{one.File.Path}: {one.Match}"),
            Is.Empty);
        Assert.That(EdgeParsers.Where(path => !found.Exists(one => one.File.IsIn(path))), Is.Empty, "no longer needed");
    }

    [Test]
    public void The_web_UI_does_not_match_on_messages()
    {
        var match = new Regex(@"\b(Message|Error|Err|Notice|Warning|Problem|message|reason)\??(\.(startsWith|endsWith|includes|indexOf|match)\(| [!=]== '[^'])");
        var scripts = Directory.GetFiles(Path.Combine(SourceTree.RootDirectory, "Orchestrator/Executable/WebUi/Assets"), "*.js");
        Assert.That(scripts, Is.Not.Empty);
        Assert.That(scripts.SelectMany(File.ReadLines).Where(line => match.IsMatch(line)), Is.Empty);
    }

    [TestCase("""_ = status.Message.EndsWith(Fenced);""", ExpectedResult = true)]
    [TestCase("""_ = task.Status.Err?.StartsWith("restarting") == true;""", ExpectedResult = true)]
    [TestCase("""_ = run.Warning!.Contains(text);""", ExpectedResult = true)]
    [TestCase("""var text = status.Error; _ = text.StartsWith(prefix);""", ExpectedResult = true)]
    [TestCase("""_ = status.Message != Revisions.RollbackRequested;""", ExpectedResult = true)]
    [TestCase("""_ = error == $"sidecar {name} is starting";""", ExpectedResult = true)]
    [TestCase("""_ = task is { Status.Message: Held };""", ExpectedResult = true)]
    [TestCase("""_ = eviction.Reason is "deleted" or "drained";""", ExpectedResult = true)]
    [TestCase("""_ = status.Notice switch { "cached" => 1, _ => 0 };""", ExpectedResult = true)]
    [TestCase("""_ = Pattern().IsMatch(status.Error);""", ExpectedResult = true)]
    [TestCase("""_ = status.Error.Split(' ') is ["sidecar", ..];""", ExpectedResult = true)]
    [TestCase("""_ = status is { Error: "" } || status.Error.Length > 0 || status.Error != known.Error;""", ExpectedResult = false)]
    [TestCase("""_ = status.Reason == UpdateReason.Requested;""", ExpectedResult = false)]
    public bool The_rule_recognizes(string code) => MatchesIn(CSharpSyntaxTree.ParseText(code).GetRoot().DescendantNodes()).Any();

    private static IEnumerable<SyntaxNode> MatchesIn(IEnumerable<SyntaxNode> nodes) => nodes.Where(node => node switch
    {
        InvocationExpressionSyntax call => IsSearch(call),
        BinaryExpressionSyntax both when both.Kind() is SyntaxKind.EqualsExpression or SyntaxKind.NotEqualsExpression or SyntaxKind.IsExpression =>
            (IsText(both.Left) && IsFixedText(both.Right)) || (IsText(both.Right) && IsFixedText(both.Left)),
        IsPatternExpressionSyntax test => IsText(test.Expression) && HasFixedText(test.Pattern),
        SwitchExpressionSyntax choice => IsText(choice.GoverningExpression) && choice.Arms.Any(arm => HasFixedText(arm.Pattern)),
        SubpatternSyntax { ExpressionColon.Expression: var property } part => IsText(property) && HasFixedText(part.Pattern),
        _ => false,
    });

    private static bool IsSearch(InvocationExpressionSyntax call) => NameOf(call.Expression) switch
    {
        "IsMatch" or "Match" or "Matches" => call.ArgumentList.Arguments.Any(argument => IsText(argument.Expression)),
        var method => Searches.Contains(method) && IsText(ReceiverOf(call)),
    };

    private static ExpressionSyntax? ReceiverOf(InvocationExpressionSyntax call) => call.Expression is MemberAccessExpressionSyntax access
        ? access.Expression
        : (call.Parent as ConditionalAccessExpressionSyntax)?.Expression;

    private static bool IsText(ExpressionSyntax? value) => value switch
    {
        null => false,
        InvocationExpressionSyntax call => NameOf(call.Expression) is "Split" or "Trim" or "AsSpan" && IsText(ReceiverOf(call)),
        IdentifierNameSyntax { Identifier.Text: var local } when !TextName.IsMatch(local) =>
            (value.FirstAncestorOrSelf<MethodDeclarationSyntax>() ?? value.FirstAncestorOrSelf<GlobalStatementSyntax>()?.Parent)?.DescendantNodes()
                .OfType<VariableDeclaratorSyntax>().Any(variable => variable.Identifier.Text == local
                    && variable.Initializer?.Value is MemberAccessExpressionSyntax source && IsText(source)) == true,
        _ => TextName.IsMatch(NameOf(value)),
    };

    /// <summary>The patterns of other properties are checked on their own.</summary>
    private static bool HasFixedText(PatternSyntax pattern) => pattern.DescendantNodesAndSelf(node => node is not RecursivePatternSyntax)
        .Any(node => node is ConstantPatternSyntax constant && IsFixedText(constant.Expression));

    /// <summary>A literal, or a name that is declared as a string constant somewhere in the product.</summary>
    private static bool IsFixedText(ExpressionSyntax value) => value switch
    {
        LiteralExpressionSyntax literal => literal.Token.Value is string { Length: > 0 },
        InterpolatedStringExpressionSyntax => true,
        IdentifierNameSyntax name => Constants.Value.Contains(name.Identifier.Text),
        _ => Constants.Value.Contains(value.ToString()),
    };

    private static Lazy<HashSet<string>> Constants { get; } = new(() =>
    [
        .. from declaration in SourceTree.Product.SelectMany(file => file.Nodes.OfType<FieldDeclarationSyntax>())
           where declaration.Modifiers.Any(SyntaxKind.ConstKeyword) && declaration.Declaration.Type.ToString() == "string"
           from variable in declaration.Declaration.Variables
           from name in new[] { variable.Identifier.Text, $"{(declaration.Parent as TypeDeclarationSyntax)?.Identifier.Text}.{variable.Identifier.Text}" }
           select name,
    ]);

    private static string NameOf(ExpressionSyntax value) => value switch
    {
        SimpleNameSyntax name => name.Identifier.Text,
        MemberAccessExpressionSyntax access => access.Name.Identifier.Text,
        MemberBindingExpressionSyntax binding => binding.Name.Identifier.Text,
        ConditionalAccessExpressionSyntax conditional => NameOf(conditional.WhenNotNull),
        PostfixUnaryExpressionSyntax postfix => NameOf(postfix.Operand),
        _ => "",
    };
}
