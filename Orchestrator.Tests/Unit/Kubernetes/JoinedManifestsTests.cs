using System.Text;
using Orchestrator.Client.Kubernetes;

namespace Orchestrator.Tests.Unit.Kubernetes;

/// <summary>Manifests that were concatenated, or pasted with their surroundings.</summary>
public sealed class JoinedManifestsTests
{
    /// <summary>In UTF-16, it has the bytes of a byte order mark and of a line feed.</summary>
    private const string Value = "，图一上я";

    private const string Head = "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: NAME\n";
    private const string Plain = $"{Head}data:\n  k: {Value}";

    private const string Json =
        $"{{\n\"apiVersion\": \"v1\", \"kind\": \"ConfigMap\",\n\"metadata\": {{\"name\": \"NAME\"}}, \"data\": {{\"k\": \"{Value}\"}}\n}}";

    private const string Both = $"app_a.k={Value} app_b.k={Value}";

    private static readonly Encoding[] Encodings = [new UTF8Encoding(false), Encoding.UTF8, Encoding.Unicode, Encoding.BigEndianUnicode];

    private static readonly string[] Forms =
    [
        Plain, $"---\n# note\n{Plain}", $"kind: ConfigMap\n  \napiVersion: v1\ndata:\n  k: '{Value}'\nmetadata:\n  name: NAME", Json,
    ];

    [Test]
    public void Separated_documents_are_read_in_every_encoding(
        [ValueSource(nameof(Encodings))] Encoding encoding, [Values("\n", "\r\n", "\r")] string lineEnd)
    {
        foreach (var text in Forms.SelectMany(_ => Forms, (first, second) => $"{Named(first, "a")}\n---\n{Named(second, "b")}"))
        {
            byte[] content = [.. encoding.GetPreamble(), .. encoding.GetBytes(text.ReplaceLineEndings(lineEnd))];
            Assert.That((ManifestReader.IsManifest(content), ConfigsOf(Read(content))), Is.EqualTo((true, Both)), text);
        }
    }

    [TestCase("")]
    [TestCase("---\n")]
    [TestCase("\n---\n")]
    [Category("Slow")]
    public void Joined_files_give_all_their_objects_or_an_error(string separator)
    {
        foreach (var first in Saved("a"))
            foreach (var second in Saved("b"))
            {
                byte[] joined = [.. first, .. Encoding.UTF8.GetBytes(separator), .. second];
                var (result, shown) = (Read(joined), Encoding.Latin1.GetString(joined).Replace('\0', '.'));
                if (result.Plan is null)
                    Assert.That(result.Errors, Has.Some.Match("line ---|byte order mark|save the file as UTF-8|a---: metadata.name"), shown);
                else if (!result.Warnings.Any(text => text.Contains("is part of the value", StringComparison.Ordinal)))
                    Assert.That(ConfigsOf(result), Is.EqualTo(Both), shown);
            }

        static IEnumerable<byte[]> Saved(string name) =>
            from form in Forms
            from encoding in Encodings
            from text in (string[])[form, form + "\n", (form + "\n").ReplaceLineEndings("\r\n")]
            select (byte[])[.. encoding.GetPreamble(), .. encoding.GetBytes(Named(text, name))];
    }

    [TestCase("\uFEFFapiVersion: v1\n")]
    [TestCase("a:\u00a0b\n")]
    [TestCase("-----END KEY-----\n")]
    public void A_block_scalar_keeps_its_content(string value)
    {
        var result = Translated.Of($"{Named(Head, "a")}data:\n  k: |\n    {value}---\n{Named(Plain, "b")}");
        Assert.That(Encoding.UTF8.GetString(result.Stack.Configs[0].Request!.Data!.Value.Span), Is.EqualTo(value));
    }

    [Test]
    public void A_separator_in_the_last_value_gets_a_warning([Values("\n", "\r\n")] string lineEnd) => Assert.That(
        Translated.Of(Named($"{Plain}---\n", "a").ReplaceLineEndings(lineEnd)).Problems.Single().ToString(),
        Does.StartWith("app.yaml:6: warning: the --- at the end of this line is part of the value"));

    [TestCase($"{Plain}\n{Plain}", "app.yaml:9", "duplicate key metadata: first defined on line 3; put a line --- between objects")]
    [TestCase($"{Json}\n{Json}", "app.yaml:5", "put a line --- between objects")]
    [TestCase($"{Plain}\n---\n\uFEFF{Plain}", "app.yaml:8", "the key apiVersion contains a byte order mark")]
    [TestCase($"{Plain}\n\u00a0\u00a0b: c", "app.yaml:7", "the key b contains a non-breaking space")]
    [TestCase($"{Plain}\n  k: other", "app.yaml:7", "first defined on line 6")]
    [TestCase($"{Plain}\nkind: Secret", "app.yaml:7", "duplicate key kind")]
    [TestCase($"```yaml\n{Plain}\n```\n", "app.yaml:1", "invalid YAML")]
    [TestCase($"{Plain}\n```\n", "app.yaml:7", "invalid YAML")]
    [TestCase(Plain + "\n  b: {{ .Values.b }}", "app.yaml:7", "helm template")]
    [TestCase("{{- if .Values.on }}\n" + Plain + "\n{{- end }}", "app.yaml:1", "helm template")]
    public void An_error_names_its_line_and_cause(string text, string place, string cause) =>
        Assert.That(Translated.Of(Named(text, "a")).Errors, Has.One.StartsWith($"{place}:").And.One.Contains(cause));

    private static Translated Read(byte[] content) => Translated.Of([Translated.FileOf("-", content)]);

    private static string ConfigsOf(Translated result) =>
        string.Join(' ', result.Stack.Configs.Select(file => $"{file.Name}={Encoding.UTF8.GetString(file.Request!.Data!.Value.Span)}"));

    private static string Named(string text, string name) => text.Replace("NAME", name, StringComparison.Ordinal);
}
