using System.Text;
using Orchestrator.Client.Kubernetes;
using Orchestrator.Client.Kubernetes.Schema;
using Orchestrator.Client.Stacks.Reading;
using Orchestrator.Tests.Unit.Rules;

namespace Orchestrator.Tests.Unit.Kubernetes;

public sealed class ManifestSchemaTests
{
    private const string Marker = "<!-- Generated from the schema: run ManifestSchemaTests with REWRITE=1. -->\n";

    internal static byte[] Sample =>
        File.ReadAllBytes(Path.Join(SourceTree.RootDirectory, "Orchestrator.Tests/Testdata/Manifests/every-field.yaml"));

    [Test]
    public void Every_translated_field_is_read_and_gives_valid_requests()
    {
        ManifestFile[] files = [Translated.FileOf("app.yaml", Sample)];
        var seen = new HashSet<(TypeRules, string)>();
        foreach (var manifest in ManifestReader.Read(files))
        {
            Visit(manifest.Body, manifest.Kind);
            Visit(manifest.Body, "Object");
        }
        var missing =
            from type in KubernetesSchema.Types
            from field in type.ByField
            where field.Value.Support == FieldSupport.Translated && field.Key != Manifest.StoredKeys
                && !seen.Contains((type, field.Key))
            select $"{type.Name}.{field.Key}";
        var result = Translated.Of(files);

        Assert.That(missing, Is.Empty, "the sample lacks these fields");
        Assert.That(result.Errors, Is.Empty);
        Assert.That(result.Warnings, Has.None.Contains("has no effect"));
        Assert.That(result.CheckWithApi, Throws.Nothing);

        void Visit(YamlValue value, string name)
        {
            foreach (var item in (value as YamlList)?.Items ?? [])
                Visit(item, name);
            if (value is YamlMap map && KubernetesSchema.TypesByName.TryGetValue(name, out var type))
                foreach (var entry in map.Entries.Where(entry => type.ByField.ContainsKey(entry.Key)))
                {
                    seen.Add((type, entry.Key));
                    Visit(entry.Value, type.ByField[entry.Key].Type.Trim('[', ']'));
                }
        }
    }

    [Test]
    public void The_manual_lists_every_kind_and_field()
    {
        var text = new StringBuilder("\n| Kind | Support | Details |\n|---|---|---|\n");
        foreach (var kind in KubernetesSchema.Kinds)
            text.Append($"| {kind.Name} | {Word(kind.Support)} | {Cell(kind.Note)} |\n");
        text.Append("\n| In | Field | Support | Details |\n|---|---|---|---|\n");
        foreach (var type in KubernetesSchema.Types)
            foreach (var rules in type.Rules.GroupBy(rule => (rule.Support, Details: Details(rule))))
                text.Append($"| {type.Name} | `{string.Join(", ", rules.Select(rule => rule.Name)).Replace(", ", "`, `")}` "
                    + $"| {Word(rules.Key.Support)} | {rules.Key.Details} |\n");
        var path = Path.Join(SourceTree.RootDirectory, "docs/reference/kubernetes-fields.md");
        var parts = File.ReadAllText(path).Split(Marker);
        if (Environment.GetEnvironmentVariable("REWRITE") == "1")
            File.WriteAllText(path, parts[0] + Marker + text);
        else
            Assert.That(parts[1], Is.EqualTo(text.ToString()));

        static string Details(FieldRule rule) => Cell(rule.Note + (rule.Default == "false" ? "" : $"; {rule.Default} is accepted"));
        static string Cell(string note) => note.Replace("|", "\\|").Replace("*", "\\*");
        static string Word(FieldSupport support) => support == FieldSupport.Warned ? "Warning" : $"{support}";
    }

    [Test]
    [Category("Slow")]
    public void A_damaged_manifest_gives_problems_with_a_place_or_a_plan([Range(1, 2)] int seed)
    {
        string[] values =
        [
            "", "0", "-1", "4294967295", "99999999999999999999", "1e400", "true", "null", "[]", "{}", "[{}]", "[[]]", "[null]",
            "{a: b}", "\"\"", "\"{{\"", "\"a b\"", "../x", "/", "100%", "\"*\"", "ü", "0x", "8E", "\"$(A)\"", "\"a,b\"",
        ];
        var random = new Random(seed);
        var text = Encoding.UTF8.GetString(Sample);
        var spots = System.Text.RegularExpressions.Regex.Matches(text, @"(?<=\w: )(\{[^{}\n]*\}|\[[^\[\]\n]*\]|[^,{}\[\]\n]+)");
        var planned = 0;
        for (var round = 0; round < 150; round++)
        {
            var spot = spots[random.Next(spots.Count)];
            var value = values[random.Next(values.Length)];
            var damaged = text.Remove(spot.Index, spot.Length).Insert(spot.Index, value);
            Translated result = null!;
            Assert.That(() => result = Translated.Of(damaged), Throws.Nothing, $"{spot.Value} at {spot.Index} became {value}");
            Assert.That(result.Problems.Select(problem => problem.Location.Line), Has.All.Positive);
            planned += result.Plan is null ? 0 : 1;
        }
        Assert.That(planned, Is.InRange(5, 145), "the damage must reach both the schema check and the translation");
    }
}
