using System.Text;
using System.Text.Json;
using Orchestrator.Client.Stacks;
using Orchestrator.Contracts;

namespace Orchestrator.Tests.Unit.Stacks;

/// <summary>Editor encodings and typing mistakes either make no difference or get a specific message.</summary>
public sealed class SavedFilesTests
{
    private const string Compose = """
        services:
          web:
            image: nginx
            env_file: web.env
            environment: { GREETING: "${WORD}" }
            configs: [page]
        configs:
          page:
            content: |
              first line
              Grüße
        """;

    private const string Variables = "WORD=Grüße\n# a comment\nTWO=\"a\nb\"\n";

    private static readonly Encoding[] Encodings =
        [new UTF8Encoding(false), new UTF8Encoding(true), Encoding.Unicode, Encoding.BigEndianUnicode];

    [Test]
    public void Encodings_and_line_ends_change_nothing([ValueSource(nameof(Encodings))] Encoding encoding, [Values("\n", "\r\n", "\r")] string lineEnd)
    {
        var service = Plan(Saved(Compose), Saved(Variables)).Services.Single().Spec;
        Assert.That(JsonSerializer.Serialize(service, WireJson.Default.ServiceSpecDto),
            Is.EqualTo(JsonSerializer.Serialize(Plan(Utf8(Compose), Utf8(Variables)).Services.Single().Spec, WireJson.Default.ServiceSpecDto)));
        Assert.That(service.TaskTemplate!.ContainerSpec!.Env, Is.EqualTo(new[] { "GREETING=Grüße", "TWO=a\nb", "WORD=Grüße" }));
        Assert.That(Plan(Saved(Compose), Saved(Variables)).Configs.Single().Request!.Data!.Value.ToArray(), Is.EqualTo(Utf8("first line\nGrüße")));

        byte[] Saved(string text) =>
            [.. encoding.GetPreamble(), .. encoding.GetBytes(text.ReplaceLineEndings(lineEnd))];
    }

    [TestCase("    image:", "\timage:", "compose.yml:3: invalid YAML: .* tab ")]
    [TestCase("    env_file:", "\tenv_file:", "compose.yml:4: invalid YAML: .* tab ")]
    [TestCase("    configs:", "\tconfigs:", "compose.yml:6: invalid YAML: .* tab ")]
    [TestCase("      Grüße", "\tGrüße", "compose.yml:11: invalid YAML: .* tab ")]
    [TestCase("    image:", "\u00a0\u00a0\u00a0\u00a0image:", "compose.yml:4: invalid YAML: .*non-breaking space")]
    [TestCase("image: nginx", "image:\u00a0nginx", "compose.yml:4: invalid YAML: .*non-breaking space")]
    [TestCase("image: nginx", "image: \u00a0nginx", "compose.yml:3: the value of image contains a non-breaking space")]
    [TestCase("GREETING: \"${WORD}\"", "GREETING:\u00a0secret", "compose.yml:5: the key GREETING contains a non-breaking space")]
    [TestCase("\nconfigs:", "\n\uFEFFconfigs:", "compose.yml:7: the key configs contains a byte order mark")]
    public void Errors_name_invisible_characters(string typed, string instead, string problem) => Assert.That(
        () => Plan(Utf8(Compose.Replace(typed, instead, StringComparison.Ordinal)), []),
        Throws.TypeOf<ComposeException>().With.Message.Match($"^{problem}"));

    [Test]
    public void A_byte_order_mark_inside_an_env_file_is_named() => Assert.That(
        () => Plan(Utf8(Compose), Utf8($"{Variables}\uFEFFB=2\n")),
        Throws.TypeOf<ComposeException>().With.Message.Contains(".env:5: the line does not start with a variable name: remove the byte order mark"));

    [Test]
    public void An_empty_Compose_file_is_reported_as_empty() => Assert.That(
        () => Plan([], []), Throws.TypeOf<ComposeException>().With.Message.Contains("the file is empty: a Compose file must be a map"));

    [Test]
    public void An_interpolation_error_does_not_echo_the_password() => Assert.That(
        () => Plan(Utf8("services:\n  web:\n    image: nginx\n    environment:\n      PASSWORD: hunter${\n"), []),
        Throws.TypeOf<ComposeException>().With.Message.EqualTo(
            "compose.yml:5: services.web.environment.PASSWORD: ${ must be followed by a variable name; write $$ for a literal $"));

    private static byte[] Utf8(string text) => Encoding.UTF8.GetBytes(text);

    private static StackPlan Plan(byte[] compose, byte[] variables) => StackPlanner.Plan(new ComposeInput
    {
        Name = "shop",
        Files = ["compose.yml"],
        Folder = "/f",
        Home = "/h",
        Variable = _ => null,
        ReadFile = path => path switch
        {
            "/f/compose.yml" => compose,
            "/f/web.env" or "/f/.env" => variables,
            _ => null,
        },
    });
}
