using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Orchestrator.Core.Serialization;
using Orchestrator.Generator;

namespace Orchestrator.Tests.Unit.Serialization;

/// <summary>An unserializable type fails to compile, or throws on first use. The error names the type.</summary>
public sealed class UnfitTypeTests
{
    private static readonly MetadataReference[] References =
    [
        .. ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator)
            .Select(path => MetadataReference.CreateFromFile(path)),
    ];

    [TestCase("[Key(0)] public int One { get; init; } [Key(0)] public int Two { get; init; }", "Unfit.Two shares key 0")]
    [TestCase("public int Lost { get; init; }", "Unfit.Lost can be set but has no [Key]")]
    [TestCase("[Key(-1)] public int One { get; init; }", "Unfit.One needs a key from 0 to 255")]
    [TestCase("[Key(256)] public int One { get; init; }", "Unfit.One needs a key from 0 to 255")]
    [TestCase("""[Key("one")] public int One { get; init; }""", "Unfit.One needs a key from 0 to 255")]
    [TestCase("[Key(0)] public int One { get; } = 1;", "Unfit.One has a [Key] but cannot be both read and set")]
    [TestCase("[Key(0)] public object? One { get; init; }", "Unfit.One has a type that cannot be written")]
    [TestCase("[Key(0)] public ImmutableArray<Plain> One { get; init; }", "Unfit.One has a type that cannot be written")]
    [TestCase("[Key(0)] public required Hierarchy One { get; init; }", "Unfit.One cannot be required")]
    [TestCase("public Unfit(int one) { }", "Unfit needs a public constructor without parameters")]
    [Category("Slow")]
    public void A_record_whose_data_would_get_lost_does_not_compile(string members, string reason) =>
        Assert.That(
            ErrorsOf($"[MessagePackObject] public sealed record Unfit {{ {members} }}"),
            Has.Some.Contains("(1,").And.Some.Contains(reason));

    [TestCase("public record Case : Open;")]
    [TestCase("[MessagePackObject] public record Case : Open;")]
    [Category("Slow")]
    public void A_member_of_a_union_is_a_sealed_record(string member) =>
        Assert.That(
            ErrorsOf($"{member} [UnionTag(typeof(Case), 0)] public abstract record Open;"),
            Has.Some.Contains("Case must be a sealed record"));

    [Test]
    public void Serializable_types_compile() =>
        Assert.That(
            ErrorsOf("""
                [MessagePackObject] public sealed record Outer { [Key(1)] public required Inner One { get; init; } }
                [MessagePackObject] public struct Inner { [Key(0)] public ImmutableArray<Hierarchy> Two { get; init; } }
                public static class Use { internal static OuterFormatter Formatter { get; } }
                """),
            Is.Empty);

    [Test]
    public void A_type_without_attributes_is_refused() =>
        AssertRefused(new Plain(), "Plain");

    [Test]
    public void A_subtype_without_a_tag_is_refused() =>
        AssertRefused<AgentMessage>(new UntaggedMessage(), "has no [UnionTag] tag");

    [Test]
    public void A_null_is_refused_where_no_member_holds_it()
    {
        Assert.That(() => AnySerializer.Serialize<string>(null!), Throws.ArgumentNullException);
        Assert.That(() => AnySerializer.Serialize<Node>(null!), Throws.ArgumentNullException);
        Assert.That(() => AnySerializer.Serialize<AgentMessage>(null!), Throws.ArgumentNullException);
        Assert.That(() => AnySerializer.Serialize<ImmutableArray<string>>([null!]), Throws.ArgumentNullException);
    }

    private static void AssertRefused<T>(T value, string reason) => Assert.That(
        () => RecordSerializer.Serialize(value), Throws.TypeOf<NotSupportedException>().With.Message.Contains(reason));

    /// <summary>Compiles the source together with a union and a record without attributes.</summary>
    private static string[] ErrorsOf(string source)
    {
        var text = $"""
            namespace Some; {source}
            [UnionTag(typeof(Member), 0)] public abstract record Hierarchy;
            [MessagePackObject] public sealed record Member : Hierarchy;
            public sealed record Plain;
            """;
        const string Usings = "global using System.Collections.Immutable; global using MessagePack;";
        var compilation = CSharpCompilation.Create(
            typeof(UnfitTypeTests).Assembly.GetName().Name, // formatters are visible only to the test assembly
            [CSharpSyntaxTree.ParseText(text, path: "Unfit.cs"), CSharpSyntaxTree.ParseText(Usings)],
            References,
            new CSharpCompilationOptions(OutputKind.DynamicallyLinkedLibrary, nullableContextOptions: NullableContextOptions.Enable));
        CSharpGeneratorDriver.Create(new FormatterGenerator())
            .RunGeneratorsAndUpdateCompilation(compilation, out var whole, out _);
        return [.. whole.GetDiagnostics().Where(found => found.Severity == DiagnosticSeverity.Error).Select(found => $"{found}")];
    }

    private sealed record Plain;

    private sealed record UntaggedMessage : AgentMessage;
}
