using System.Collections.Concurrent;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using Orchestrator.Client.Stacks;
using Orchestrator.Contracts;
using Orchestrator.Manager.Api;
using Orchestrator.Manager.Api.Networks;
using Orchestrator.Manager.Api.Secrets;
using Orchestrator.Manager.Api.Services.Specs;
using Orchestrator.Tests.Unit.Rules;

namespace Orchestrator.Tests.Unit.Stacks;

/// <summary>
/// The planner has no list of keys, so the tables of <c>docs/reference/compose.md</c> come from observing it: the error for an
/// unknown key names the valid keys of a section, and each of them is planned with sample values.
/// </summary>
public sealed class ComposeSupportTests
{
    private const string Marker = "<!-- Generated from the planner: run ComposeSupportTests with REWRITE=1. -->\n";
    private const string Supported = "Supported";
    private const string NoEffect = "Accepted, no effect";
    private const string Refused = "Refused";

    private const string BaseFile = """
        services: { web: { image: nginx }, sample: { image: nginx } }
        networks: { sample: {} }
        volumes: { sample: {} }
        secrets: { sample: { content: a }, second: { content: b } }
        configs: { sample: { content: a }, second: { content: b } }
        """;

    private static readonly string[] GenericValues =
    [
        "true", "false", "2", "0.5", "2s", "sample", "[sample]", "{sample: sample}", "[{sample: sample}]",
        "{sample: {sample: sample}}",
    ];

    private static readonly Regex UnknownKey = new(@"^(?:(?<section>\S+)\.)?\w+: unknown key\.(?: Valid keys: (?<keys>.*))?");
    private static readonly Regex AllowedValues = new("expected one of (.*), but found");
    private static readonly ConcurrentDictionary<string, Outcome> Outcomes = new();

    [Test]
    [Category("Slow")]
    public void The_manual_lists_what_the_planner_does_with_each_key()
    {
        var path = Path.Combine(SourceTree.RootDirectory, "docs/reference/compose.md");
        var manual = File.ReadAllText(path);
        Assert.That(manual, Does.Contain(Marker));
        var start = manual.IndexOf(Marker, StringComparison.Ordinal) + Marker.Length;
        var tables = string.Concat(ReadSections().GroupBy(section => section.Heading).Select(table =>
            $"\n## {table.Key}\n\n| Under | Keys | Support | Details |\n|---|---|---|---|\n"
            + string.Concat(table.SelectMany(Rows))));
        if (Environment.GetEnvironmentVariable("REWRITE") == "1")
            File.WriteAllText(path, manual[..start] + tables);
        else
            Assert.That(manual[start..], Is.EqualTo(tables), "run this test with REWRITE=1");
    }

    [Test]
    [Category("Slow")]
    public void Every_section_that_the_planner_reads_is_sampled()
    {
        var sections = ReadSections();
        var nested = sections.SelectMany(section => Keys(section).SelectMany(key => NestedPaths(section, key)));
        Assert.That(nested.Except(sections.Select(section => PathOf(Discover(section)))), Is.Empty, "add them to samples.txt");
    }

    private static List<SampleSection> ReadSections()
    {
        var sections = new List<SampleSection>();
        var heading = "";
        foreach (var line in File.ReadLines(
            Path.Combine(SourceTree.RootDirectory, "Orchestrator.Tests/Testdata/compose/support/samples.txt")))
            if (line.StartsWith("## ", StringComparison.Ordinal))
                heading = line[3..];
            else if (line.StartsWith("> ", StringComparison.Ordinal))
                sections.Add(new SampleSection(heading, line[2..], []));
            else if (line is [not '#', ..])
                sections[^1].Samples.Add(line);
        return sections;
    }

    private static IEnumerable<string> Rows(SampleSection section)
    {
        var parent = string.Join('.', PathOf(Discover(section)).Split('.').Skip(2));
        return Keys(section).SelectMany(key => Classify(section, key))
            .GroupBy(row => row.Verdict, row => $"`{row.Subject}`")
            .OrderBy(row => row.Key.Support != Supported)
            .Select(row => $"| {(parent.Length > 0 ? $"`{parent}`" : "")} | {string.Join(", ", row)} "
                + $"| {row.Key.Support} | {row.Key.Details} |\n");
    }

    /// <summary>The key must not resemble a valid one, or the error has a suggestion instead of the list.</summary>
    private static Match Discover(SampleSection section) =>
        Plan(section, "zzzzzzzz: 1").Problems.Select(problem => UnknownKey.Match(problem.Text))
            .FirstOrDefault(match => match.Groups["keys"].Success)
        ?? throw new InvalidOperationException($"no valid keys are reported for {section.Template}");

    private static string PathOf(Match unknownKey) => Regex.Replace(unknownKey.Groups["section"].Value, @"\b(web|sample)\b", "NAME");

    /// <summary>Samples add the keys that are resolved before planning, or that are valid only beside another key.</summary>
    private static IEnumerable<string> Keys(SampleSection section) =>
        Discover(section).Groups["keys"].Value.Split(", ").Union(section.Samples.Select(KeyOf)).Order(StringComparer.Ordinal);

    private static string KeyOf(string entry) => entry.Split(':')[0];

    private static IEnumerable<Match> Matches(SampleSection section, string key, Regex pattern) =>
        GenericValues.SelectMany(value => Plan(section, $"{key}: {value}").Problems)
            .Select(problem => pattern.Match(problem.Text)).Where(match => match.Success);

    private static IEnumerable<string> NestedPaths(SampleSection section, string key) =>
        Matches(section, key, UnknownKey).Select(PathOf).Where(path => path.Split('.').Contains(key));

    private static (string Subject, Verdict Verdict)[] Classify(SampleSection section, string key)
    {
        var samples = section.Samples.Where(entry => KeyOf(entry) == key)
            .Select(entry => (Subject: entry, Verdict: Observe(section, entry))).ToArray();
        if (samples.Length == 0)
            return [(key, ClassifyWithGenericValues(section, key))];
        if (samples.All(sample => sample.Verdict == samples[0].Verdict))
            return [(key, samples[0].Verdict)];
        return samples;
    }

    private static Verdict ClassifyWithGenericValues(SampleSection section, string key)
    {
        if (NestedPaths(section, key).Any())
            return new Verdict(Supported);
        var allowed = Matches(section, key, AllowedValues).FirstOrDefault()?.Groups[1].Value.Split(", ");
        var accepted = (allowed ?? GenericValues).Select(value => Observe(section, $"{key}: {value}"))
            .Where(verdict => verdict.Support != Refused).Distinct().ToList();
        // A value that equals the default has no effect, whatever the key does otherwise.
        if (accepted.Count > 1)
            accepted.Remove(new Verdict(NoEffect));
        Assert.That(accepted, Has.Count.EqualTo(1), $"samples.txt needs entries for {key} in {section.Template}");
        return allowed is null ? accepted[0]
            : accepted[0] with { Details = $"Values: {string.Join(", ", allowed.Select(value => $"`{value}`"))}." };
    }

    private static Verdict Observe(SampleSection section, string entry)
    {
        var (baseline, outcome) = (Plan(section, "x-baseline: 1"), Plan(section, entry));
        if (outcome.ApiError is { } error)
            return new Verdict(Refused, $"By the managers: {error}");
        if (outcome.Problems.FirstOrDefault(problem => !baseline.Problems.Contains(problem)) is not { } reported)
            return new Verdict(
                outcome.Requests == baseline.Requests && outcome.Problems.SequenceEqual(baseline.Problems) ? NoEffect : Supported);
        if (UnknownKey.IsMatch(reported.Text))
            return new Verdict(Refused, "Unknown key.");
        var reason = Regex.Replace(reported.Text, @"^\S+: (has no effect: )?|, but found .*", "");
        return new Verdict(
            reported.IsError ? Refused
                : reported.Text.Contains("has no effect", StringComparison.Ordinal) ? "Ignored with a warning"
                : "Adapted with a warning",
            reason.Replace("|", @"\|", StringComparison.Ordinal));
    }

    private static Outcome Plan(SampleSection section, string entry) =>
        Outcomes.GetOrAdd(section.Template.Replace("@", entry, StringComparison.Ordinal), PlanFile);

    private static Outcome PlanFile(string compose)
    {
        var files = new Dictionary<string, string>
        {
            ["/project/base.yml"] = BaseFile,
            ["/project/compose.yml"] = compose,
            ["/project/other.yml"] = "services: { other: { image: redis, user: other } }",
            ["/project/sample"] = "A=2",
            ["/project/quoted.env"] = "A=\"1\"",
        };
        try
        {
            var plan = StackPlanner.Plan(new ComposeInput
            {
                Name = "shop",
                Files = ["base.yml", "compose.yml"],
                Folder = "/project",
                Home = "/home",
                Variable = name => name == "sample" ? "value" : null,
                ReadFile = path => files.TryGetValue(path, out var text) ? Encoding.UTF8.GetBytes(text) : null,
            });
            // This warning is about the second file, not about the key.
            var warnings = plan.Warnings.RemoveAll(warning => warning.Subject == "services.web.extends");
            return new Outcome(string.Join('\n', Requests(plan)), warnings, ApiError(plan));
        }
        catch (ComposeException e)
        {
            return new Outcome(null, e.Problems);
        }
    }

    /// <summary>The planner passes some settings on that the API refuses.</summary>
    private static string? ApiError(StackPlan plan)
    {
        try
        {
            foreach (var service in plan.Services)
                if (UnappliedKeys.Of(ServiceSpecMapper.FromDto(service.Spec)) is [var key, ..])
                    return $"[cannot be applied](#keys-that-isolate): {UnappliedKeys.AdviceFor(key)}";
            foreach (var network in plan.Networks.Select(network => network.Spec).OfType<NetworkCreateDto>())
                NetworkMapper.FromDto(network);
            foreach (var secret in plan.Secrets.Select(file => file.Request).OfType<TaskFileSpecDto>())
                SecretOrConfigMapper.FromDto(FileKind.Secret, default, secret);
            foreach (var config in plan.Configs.Select(file => file.Request).OfType<TaskFileSpecDto>())
                SecretOrConfigMapper.FromDto(FileKind.Config, default, config);
            return null;
        }
        catch (ApiException e)
        {
            return e.Message;
        }
    }

    private static IEnumerable<string> Requests(StackPlan plan) =>
    [
        .. plan.Services.Select(service => JsonSerializer.Serialize(service.Spec, WireJson.Default.ServiceSpecDto)),
        .. plan.Backups.Select(one => JsonSerializer.Serialize(one.Policy, VolumeBackupJson.Wire.BackupPolicyDto)),
        .. plan.Networks.Select(network => network.Spec is { } request
            ? JsonSerializer.Serialize(request, WireJson.Default.NetworkCreateDto) : network.Name),
        .. plan.Secrets.Concat(plan.Configs).Select(file => file.Request is { } request
            ? JsonSerializer.Serialize(request, WireJson.Default.TaskFileSpecDto) : file.Name),
    ];

    private sealed record SampleSection(string Heading, string Template, List<string> Samples);

    private sealed record Outcome(string? Requests, ImmutableArray<ComposeProblem> Problems, string? ApiError = null);

    private sealed record Verdict(string Support, string Details = "");
}
