namespace Orchestrator.Client.Stacks.Reading;

/// <summary>Compose accepts any extension, so a misplaced <c>x-swarmnet</c> key causes only a warning.</summary>
internal static class MisplacedExtensions
{
    public const string Advice = "Write x-swarmnet-backup in an entry of the top-level volumes, "
        + "x-swarmnet-volume in a mount, x-swarmnet-autoscale or x-swarmnet-pod directly in a service, and "
        + "x-swarmnet-semantics at the top level";

    public static bool IsSwarmnetKey(string key) => key.StartsWith("x-swarmnet", StringComparison.OrdinalIgnoreCase);

    /// <summary>A top-level extension has an effect only through an alias.</summary>
    /// <param name="file">before interpolation, when an alias still shares its scalars with its anchor</param>
    public static void WarnAtTopLevel(YamlMap file, ProblemList problems)
    {
        HashSet<YamlText>? used = null;
        foreach (var entry in file.Entries
            .Where(entry => IsSwarmnetKey(entry.Key) && Interpolation.IsIgnored(entry.Key)))
        {
            used ??= file.Entries.Where(section => !Interpolation.IsIgnored(section.Key))
                .SelectMany(section => ScalarsOf(section.Value))
                .ToHashSet<YamlText>(ReferenceEqualityComparer.Instance);
            var scalars = ScalarsOf(entry.Value).ToArray();
            if (scalars.Length > 0 && !used.Overlaps(scalars))
                problems.Warning(
                    entry.KeyLocation, $"{Excerpt.Of(entry.Key)}: has no effect at the top level. {Advice}");
        }
    }

    private static IEnumerable<YamlText> ScalarsOf(YamlValue value) => value switch
    {
        YamlList list => list.Items.SelectMany(ScalarsOf),
        YamlMap map => map.Entries.SelectMany(entry => ScalarsOf(entry.Value)),
        _ => [(YamlText)value],
    };
}
