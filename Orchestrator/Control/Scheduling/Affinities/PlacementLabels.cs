using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using Orchestrator.Core.Scheduling;

namespace Orchestrator.Control.Scheduling.Affinities;

/// <summary>Reads placement expressions from labels (JSON arrays of strings) and classic Swarm's env entries.</summary>
public static class PlacementLabels
{
    private const string ClassicAffinities = "com.docker.swarm.affinities";
    private const string ClassicConstraints = "com.docker.swarm.constraints";
    private const string ClassicWhitelists = "com.docker.swarm.whitelists";
    private const string WhitelistEntry = "whitelist:";
    private const string AffinityEntry = "affinity:";
    private const string ConstraintEntry = "constraint:";

    private static readonly ConditionalWeakTable<ServiceSpec, ParsedAffinities> Cache = [];

    /// <summary>The spec's expression labels whose values are not JSON arrays of strings.</summary>
    public static IEnumerable<string> Malformed(ServiceSpec spec) =>
        from name in new[] { ServiceOptions.Affinities.Label, ClassicAffinities, ClassicConstraints, ClassicWhitelists }
        from labels in new[] { spec.Labels, spec.Template.Container.Labels }
        where labels.TryGetValue(name, out var text) && OptionTypes.JsonList.Parse(text).Expected is not null
        select name;

    /// <summary>The raw expressions in source order. A value that is not a list counts as one expression.</summary>
    public static ImmutableArray<string> AffinitiesOf(ServiceSpec spec) =>
        [
            .. OfLabels(spec, ServiceOptions.Affinities.Label), .. OfLabels(spec, ClassicAffinities),
            .. OfEntries(spec, AffinityEntry),
        ];

    public static ImmutableArray<string> ConstraintsOf(ServiceSpec spec) => !HasConstraints(spec) ? [] :
    [
        .. OfLabels(spec, ClassicConstraints), .. OfEntries(spec, ConstraintEntry),
        .. OfLabels(spec, ClassicWhitelists).Concat(OfEntries(spec, WhitelistEntry)).Select(OfWhitelist),
    ];

    /// <summary>Converts <c>node==a|b</c> to a constraint on exact node names. Key and operator are ignored.</summary>
    private static string OfWhitelist(string text)
    {
        var equal = text.IndexOf("==", StringComparison.Ordinal);
        var at = equal >= 0 ? equal : text.IndexOf("!=", StringComparison.Ordinal);
        var names = at < 0 ? "" : text[(at + 2)..].Trim();
        var soft = names.StartsWith('~') ? "~" : "";
        names = names[soft.Length..];
        return names.Length == 0
            ? text // not a valid whitelist: rejected later with its original text
            : $"node=={soft}/^({string.Join('|', names.Split('|').Select(Regex.Escape))})$/";
    }

    public static bool HasConstraints(ServiceSpec spec) =>
        HasLabel(spec, ClassicConstraints) || HasEntry(spec, ConstraintEntry) || HasLabel(spec, ClassicWhitelists)
        || HasEntry(spec, WhitelistEntry);

    public static bool HasAffinities(ServiceSpec spec) =>
        ServiceOptions.Affinities.IsSet(spec) || HasLabel(spec, ClassicAffinities) || HasEntry(spec, AffinityEntry);

    public static bool HasAntiAffinity(ServiceSpec spec) => Parsed(spec).All.Any(affinity => affinity.IsNegative);

    internal static ParsedAffinities Parsed(ServiceSpec spec) =>
        HasAffinities(spec) ? Cache.GetValue(spec, ParsedAffinities.Of) : ParsedAffinities.None;

    private static bool HasLabel(ServiceSpec spec, string name) =>
        spec.Labels.ContainsKey(name) || spec.Template.Container.Labels.ContainsKey(name);

    private static bool HasEntry(ServiceSpec spec, string prefix)
    {
        foreach (var entry in spec.Template.Container.Env)
            if (entry.StartsWith(prefix, StringComparison.Ordinal))
                return true;
        return false;
    }

    private static IEnumerable<string> OfLabels(ServiceSpec spec, string name) =>
        from labels in new[] { spec.Labels, spec.Template.Container.Labels }
        where labels.ContainsKey(name)
        from text in OptionTypes.JsonList.Parse(labels[name]).Value
        select text;

    private static IEnumerable<string> OfEntries(ServiceSpec spec, string prefix) =>
        from entry in spec.Template.Container.Env
        where entry.StartsWith(prefix, StringComparison.Ordinal)
        select entry[prefix.Length..];
}

/// <summary>A spec's parsed affinities, cached for the lifetime of the spec.</summary>
/// <param name="HasInvalid">an affinity does not parse, so no node satisfies it</param>
internal sealed record ParsedAffinities(ImmutableArray<Affinity> All, bool HasInvalid)
{
    public static ParsedAffinities None { get; } = new([], false);

    public static ParsedAffinities Of(ServiceSpec spec)
    {
        var all = PlacementLabels.AffinitiesOf(spec)
            .Select(text => Affinity.TryParse(text, out var affinity, out _) ? affinity : null).ToArray();
        return all.Length == 0 ? None : new([.. all.OfType<Affinity>()], all.Contains(null));
    }
}
