using System.Text;
using Orchestrator.Client.Kubernetes;

namespace Orchestrator.Tests.Unit.Kubernetes;

/// <summary>Manifests that were concatenated, or pasted with their surroundings.</summary>
public sealed class ConcatenatedFilesTests
{
    /// <summary>In UTF-16, it has the bytes of a byte order mark and of a line feed.</summary>
    private const string Value = "，图一上я";

    private const string Head = "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: NAME\n";
    private const string Plain = $"{Head}data:\n  k: {Value}";

    private static readonly Encoding[] Encodings = [new UTF8Encoding(false), Encoding.UTF8, Encoding.Unicode, Encoding.BigEndianUnicode];

    private static readonly string[] Forms =
    [
        Plain, $"---\n# note\n{Plain}", $"kind: ConfigMap\n  \napiVersion: v1\ndata:\n  k: '{Value}'\nmetadata:\n  name: NAME",
        $"{{\n\"apiVersion\": \"v1\", \"kind\": \"ConfigMap\",\n\"metadata\": {{\"name\": \"NAME\"}}, \"data\": {{\"k\": \"{Value}\"}}\n}}",
    ];

    [TestCase("")]
    [TestCase("---\n")]
    [TestCase("\n---\n")]
    [Category("Slow")]
    public void Joined_files_give_the_objects_of_the_single_files(string separator)
    {
        foreach (var first in Saved("a"))
            foreach (var second in Saved("b"))
            {
                byte[] joined = [.. first, .. Encoding.UTF8.GetBytes(separator), .. second];
                var result = Translated.Of([Translated.FileOf("-", joined)]);
                var read = result.Plan is null ? result.Errors
                    : result.Stack.Configs.Select(file => $"{file.Name}={Encoding.UTF8.GetString(file.Request!.Data!.Value.Span)}");
                // With a separator on both sides the text is valid YAML, so it is read as written, with a warning.
                if (separator == "---\n" && second.Contains((byte)'#')
                    && result.Warnings.Any(text => text.Contains("is part of the value", StringComparison.Ordinal)))
                    continue;
                Assert.That((ManifestReader.IsManifest(joined), string.Join(' ', read)),
                    Is.EqualTo((true, $"app_a.k={Value} app_b.k={Value}")), Encoding.Latin1.GetString(joined).Replace('\0', '.'));
            }

        static IEnumerable<byte[]> Saved(string name) =>
            from form in Forms
            from encoding in Encodings
            from text in (string[])[form, form + "\n", (form + "\n").ReplaceLineEndings("\r\n")]
            select (byte[])[.. encoding.GetPreamble(), .. encoding.GetBytes(text.Replace("NAME", name, StringComparison.Ordinal))];
    }

    [TestCase("\uFEFFapiVersion: v1\n", "")]
    [TestCase("-----END KEY-----\n", "")]
    [TestCase("-----END KEY-----", "---\n")]
    public void The_last_value_of_a_file_keeps_its_content(string value, string separator)
    {
        var result = Translated.Of($"{Named(Head, "a")}data:\n  k: |\n    {value}{separator}{Named(Plain, "b")}");
        Assert.That(Encoding.UTF8.GetString(result.Stack.Configs[0].Request!.Data!.Value.Span), Is.EqualTo(value));
    }

    [TestCase($"{Plain}# note\n{Plain}", "app.yaml:6", "final newline")]
    [TestCase($"{Plain}\n{Plain}\n  k: other", "app.yaml:13", "first defined on line 12")]
    [TestCase($"{Plain}\nkind: Secret", "app.yaml:7", "duplicate key kind")]
    [TestCase($"```yaml\n{Plain}\n```\n", "app.yaml:1", "Markdown")]
    [TestCase($"{Plain}\n```\n", "app.yaml:7", "Markdown")]
    [TestCase(Plain + "\n  b: {{ .Values.b }}", "app.yaml:7", "helm template")]
    [TestCase("{{- if .Values.on }}\n" + Plain + "\n{{- end }}", "app.yaml:1", "helm template")]
    public void An_error_names_its_line_and_cause(string text, string place, string cause) =>
        Assert.That(Translated.Of(Named(text, "a")).Errors, Has.One.StartsWith($"{place}:").And.One.Contains(cause));

    private static string Named(string text, string name) => text.Replace("NAME", name, StringComparison.Ordinal);
}
