namespace Orchestrator.Tests.Support.Compatibility;

/// <summary>An entry of <c>allowed-differences.txt</c>, for one client. That file describes its format.</summary>
/// <param name="Variants">empty for every variant of the scenario</param>
internal sealed record AllowedDifference(
    string Client, string Scenario, ImmutableArray<string> Variants, string Field, string Step)
{
    public static List<AllowedDifference> Load() =>
        Parse(File.ReadAllText(Path.Combine(Scripts.Folder, "allowed-differences.txt")));

    public static List<AllowedDifference> Parse(string text)
    {
        var entries = new List<AllowedDifference>();
        var hasReason = false;
        foreach (var line in text.Split('\n').Where(line => !line.StartsWith('#') && !line.StartsWith(' ')))
        {
            if (line.Length == 0 || line.StartsWith("reason: ", StringComparison.Ordinal))
            {
                hasReason = line.Length > 0;
                continue;
            }
            if (!hasReason || line.Split(" | ", 4) is not [var clients, var scenario, var field, var step])
                throw new FormatException($"expected a reason, then CLIENTS | SCENARIO | FIELD | STEP: {line}");
            var words = scenario.Split(' ');
            entries.AddRange(clients.Split(' ')
                .Select(client => new AllowedDifference(client, words[0], [.. words[1..]], field, step)));
        }
        return entries;
    }

    public bool Covers(string client, string scenario, string variant) =>
        Client == client && Scenario == scenario && (Variants.IsEmpty || Variants.Contains(variant));

    public bool Allows(Finding finding) =>
        Covers(finding.Client, finding.Scenario, finding.Variant) && Step == finding.Step && Field == finding.Difference.Field;

    public override string ToString() => $"{Client} | {string.Join(' ', Variants.Prepend(Scenario))} | {Field} | {Step}";
}
