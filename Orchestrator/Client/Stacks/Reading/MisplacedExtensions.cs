namespace Orchestrator.Client.Stacks.Reading;

/// <summary>Refuses unknown and misplaced <c>x-swarmnet</c> keys. Other extensions are ignored.</summary>
internal static class MisplacedExtensions
{
    private const string Prefix = "x-swarmnet";

    private const string Advice = "Write x-swarmnet-backup in an entry of the top-level volumes or in a bind mount, "
        + "x-swarmnet-volume in a mount, x-swarmnet-autoscale or x-swarmnet-pod directly in a service, and "
        + "x-swarmnet-semantics at the top level";

    public static bool IsSwarmnetKey(string key) => key.StartsWith(Prefix, StringComparison.OrdinalIgnoreCase);

    /// <summary>Compares without the common prefix, which would make all names look similar.</summary>
    /// <param name="valid">the keys that are valid in its place</param>
    public static string AdviceFor(string key, IEnumerable<string> valid)
    {
        var names = valid.Where(IsSwarmnetKey).Select(name => name[Prefix.Length..]);
        return Suggestions.Nearest(Excerpt.Of(key)[Prefix.Length..], names) is [var nearest, ..]
            ? $"Did you mean {Prefix}{nearest}?"
            : Advice;
    }

    /// <summary>A top-level extension has an effect only through an alias.</summary>
    /// <param name="file">before interpolation, when an alias still shares its scalars with its anchor</param>
    public static void CheckTopLevel(YamlMap file, ProblemList problems)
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
                problems.Error(entry.KeyLocation, $"{Excerpt.Of(entry.Key)}: unknown key at the top level. "
                    + AdviceFor(entry.Key, Interpolation.OwnSections));
        }
    }

    private static IEnumerable<YamlText> ScalarsOf(YamlValue value) => value switch
    {
        YamlList list => list.Items.SelectMany(ScalarsOf),
        YamlMap map => map.Entries.SelectMany(entry => ScalarsOf(entry.Value)),
        _ => [(YamlText)value],
    };
}
