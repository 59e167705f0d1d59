using System.Security.Cryptography;
using System.Text;
using Orchestrator.Tests.Support.Harness;

namespace Orchestrator.Tests.Support.Compatibility;

/// <summary>Reads the scripts of the compatibility test. <c>docs/internals/testing.md</c> describes their format.</summary>
internal static class Scripts
{
    /// <summary>In the sources instead of the build output, because recordings are written there.</summary>
    public static string Folder { get; } =
        Path.Combine(Programs.RepositoryRoot, "Orchestrator.Tests", "Testdata", "compatibility");

    public static ImmutableArray<Scenario> Load() =>
    [
        .. Directory.GetFiles(Path.Combine(Folder, "scripts"), "*.txt").Order(StringComparer.Ordinal)
            .SelectMany(path => Parse(Path.GetFileNameWithoutExtension(path), File.ReadAllText(path))),
    ];

    public static List<Scenario> Parse(string topic, string text)
    {
        var scenarios = new List<Scenario>();
        var lines = new Queue<string>(text.Split('\n').Where(line => line.Length > 0 && line[0] != '#'));
        while (lines.TryDequeue(out var line))
        {
            if (line.StartsWith("scenario ", StringComparison.Ordinal))
            {
                scenarios.Add(ParseHeader(topic, line.Split(' ')));
                continue;
            }
            var scenario = scenarios[^1];
            var step = ParseStep(line, lines);
            var repeats = scenario.Steps.Count(other => other.Kind == step.Kind && other.Command == step.Command);
            scenarios[^1] = scenario with
            {
                Steps = scenario.Steps.Add(repeats == 0 ? step : step with { Key = $"{step.Key} #{repeats + 1}" }),
            };
        }
        return scenarios.ConvertAll(scenario => scenario.Cluster == ClusterKind.Shared
            ? scenario with { Steps = scenario.Steps.Add(ParseStep("run clean_up", lines)) }
            : scenario);
    }

    private static Scenario ParseHeader(string topic, string[] words) => words[2..]
        .Select(word => word.Split('='))
        .Aggregate(new Scenario(words[1], topic), (scenario, option) => option switch
        {
            ["cluster", var kind] => scenario with { Cluster = Enum.Parse<ClusterKind>(kind, ignoreCase: true) },
            ["in", var variants] => scenario with { Variants = [.. variants.Split(',')] },
            ["ci", var variants] => scenario with { CiVariants = [.. variants.Split(',')] },
            ["ci-old-client", var variants] => scenario with { CiOldClientVariants = [.. variants.Split(',')] },
            _ => throw new FormatException($"scenario {scenario.Name} has the unknown option {option[0]}"),
        });

    private static Step ParseStep(string line, Queue<string> following)
    {
        var words = line.Split(' ', 2, StringSplitOptions.TrimEntries);
        return words[0] == "file"
            ? ParseFile(words[1], following)
            : new Step($"{words[0]} {words[1]}", Enum.Parse<StepKind>(words[0], ignoreCase: true), words[1]);
    }

    private static Step ParseFile(string name, Queue<string> following)
    {
        var content = new StringBuilder();
        while (following.TryPeek(out var line) && line[0] == '|')
            content.Append(following.Dequeue()[Math.Min(2, line.Length)..]).Append('\n');
        // The digest makes a recording outdated when the content changes.
        var digest = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(content.ToString())))[..8];
        return new Step($"file {name} {digest}", StepKind.Run, $"write_file {name} <<'END'\n{content}END");
    }
}
