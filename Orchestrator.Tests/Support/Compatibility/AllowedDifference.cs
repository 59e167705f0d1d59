namespace Orchestrator.Tests.Support.Compatibility;

/// <summary>An entry of <c>allowed-differences.txt</c>, for one release. That file describes its format.</summary>
/// <param name="Variants">empty for every variant of the scenario</param>
internal sealed record AllowedDifference(
    string Release, string Scenario, ImmutableArray<string> Variants, string Field, string Step)
{
    /// <summary>Replaces the scenario's name in the entry of a difference that no script can show.</summary>
    public const string Untested = "-";

    private static readonly string[] Reasons = ["corrects: ", "restores: ", "conflict: ", "unrepaired: "];

    public static List<AllowedDifference> Load() =>
        Parse(File.ReadAllText(Path.Combine(Scripts.Folder, "allowed-differences.txt")));

    public static List<AllowedDifference> Parse(string text)
    {
        var entries = new List<AllowedDifference>();
        var hasReason = false;
        foreach (var line in text.Split('\n').Where(line => !line.StartsWith('#') && !line.StartsWith(' ')))
        {
            if (line.Length == 0 || Reasons.Any(reason => line.StartsWith(reason, StringComparison.Ordinal)))
            {
                hasReason = line.Length > 0;
                continue;
            }
            if (!hasReason || line.Split(" | ", 4) is not [var releases, var scenario, var field, var step])
                throw new FormatException($"expected a reason, then RELEASES | SCENARIO | FIELD | STEP: {line}");
            var words = scenario.Split(' ');
            entries.AddRange(releases.Split(' ').Select(release => new AllowedDifference(release, words[0], [.. words[1..]], field, step)));
        }
        return entries;
    }

    public bool Covers(string release, string scenario, string variant) =>
        Release == release && Scenario == scenario && (Variants.IsEmpty || Variants.Contains(variant));

    public bool Allows(Finding finding) =>
        Covers(finding.Release, finding.Scenario, finding.Variant) && Step == finding.Step && Field == finding.Difference.Field;

    public override string ToString() => $"{Release} | {string.Join(' ', Variants.Prepend(Scenario))} | {Field} | {Step}";
}
