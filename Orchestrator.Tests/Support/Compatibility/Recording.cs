using System.Globalization;
using Orchestrator.Core.Upgrades;

namespace Orchestrator.Tests.Support.Compatibility;

/// <summary>
/// The results of the previous release, in one file for each script. <c>==</c> starts a scenario and names its
/// variants, <c>$</c> starts a step, <c>?</c> is an exit code other than 0, and <c>&gt;</c> is a line of output.
/// <c>@</c> starts the result of variants that differ from the first.
/// </summary>
internal sealed class Recording
{
    private static readonly string Folder = Path.Combine(Scripts.Folder, "recorded", UpgradeGate.PreviousRelease);

    private readonly Dictionary<(string Scenario, string Variant), OrderedDictionary<string, StepResult>> _runs = [];

    public static Recording Load()
    {
        var recording = new Recording();
        foreach (var path in Directory.Exists(Folder) ? Directory.GetFiles(Folder) : [])
            recording.Read(File.ReadLines(path));
        return recording;
    }

    /// <summary>The results by the keys of their steps; null if this variant is not recorded.</summary>
    public IReadOnlyDictionary<string, StepResult>? Find(Scenario scenario, string variant) =>
        _runs.GetValueOrDefault((scenario.Name, variant));

    public void Set(Scenario scenario, string variant, IEnumerable<KeyValuePair<string, StepResult>> results) =>
        _runs[(scenario.Name, variant)] = new(results);

    /// <summary>The variants whose recorded steps are not those of the script.</summary>
    public IEnumerable<string> OutdatedVariants(Scenario scenario) => scenario.Variants.Where(variant =>
        Find(scenario, variant)?.Keys.SequenceEqual(scenario.Steps.Select(step => step.Key)) != true);

    public void Save(IEnumerable<Scenario> scenarios)
    {
        Directory.CreateDirectory(Folder).Delete(recursive: true);
        Directory.CreateDirectory(Folder);
        foreach (var topic in scenarios.GroupBy(scenario => scenario.Topic))
        {
            var lines = topic.SelectMany(Format).ToArray();
            if (lines.Length > 0)
                File.WriteAllLines(Path.Combine(Folder, $"{topic.Key}.txt"), lines);
        }
    }

    private IEnumerable<string> Format(Scenario scenario)
    {
        var variants = scenario.Variants.Except(OutdatedVariants(scenario)).ToArray();
        if (variants.Length == 0)
            yield break;
        yield return $"== {scenario.Name} {string.Join(' ', variants)}";
        foreach (var step in scenario.Steps)
        {
            yield return $"$ {step.Key}";
            foreach (var same in variants.GroupBy(variant => Format(_runs[(scenario.Name, variant)][step.Key])))
            {
                if (!same.Contains(variants[0]))
                    yield return $"@ {string.Join(' ', same)}";
                if (same.Key.Length > 0)
                    yield return same.Key;
            }
        }
    }

    private static string Format(StepResult result) =>
        string.Join('\n', result.Lines.Select(line => $"> {line}").Prepend($"? {result.ExitCode}").Skip(result.ExitCode == 0 ? 1 : 0));

    private void Read(IEnumerable<string> lines)
    {
        string scenario = "", step = "";
        string[] variants = [], selected = [];
        foreach (var line in lines)
        {
            var text = line[Math.Min(2, line.Length)..];
            if (line[0] == '=')
            {
                var words = line.Split(' ');
                (scenario, variants) = (words[1], words[2..]);
                foreach (var variant in variants)
                    _runs[(scenario, variant)] = [];
                continue;
            }
            (step, selected) = line[0] switch { '$' => (text, variants), '@' => (step, text.Split(' ')), _ => (step, selected) };
            foreach (var results in selected.Select(variant => _runs[(scenario, variant)]))
            {
                results[step] = line[0] switch
                {
                    '?' => results[step] with { ExitCode = int.Parse(text, CultureInfo.InvariantCulture) },
                    '>' => results[step] with { Lines = results[step].Lines.Add(text) },
                    _ => new StepResult(0, []),
                };
            }
        }
    }
}
