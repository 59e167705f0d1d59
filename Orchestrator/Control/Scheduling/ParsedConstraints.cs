using System.Collections.Concurrent;
using Orchestrator.Control.Scheduling.Affinities;
using Orchestrator.Core.Scheduling;

namespace Orchestrator.Control.Scheduling;

/// <summary>A spec's parsed placement constraints, including those in classic Swarm's syntax.</summary>
/// <param name="Hard">null for an expression that does not parse</param>
internal sealed record ParsedConstraints(ImmutableArray<Constraint?> Hard, ImmutableArray<Constraint> Soft)
{
    private const int MaxCached = 4096;

    private static readonly ConcurrentDictionary<string, Constraint?> Cache = new(StringComparer.Ordinal);
    private static readonly ParsedConstraints None = new([], []);

    public static ParsedConstraints Of(ServiceSpec spec)
    {
        var classic = PlacementLabels.ConstraintsOf(spec);
        if (classic.IsEmpty && spec.Template.Placement is null or { Constraints.IsEmpty: true })
            return None;
        var hard = ImmutableArray.CreateBuilder<Constraint?>();
        var soft = ImmutableArray.CreateBuilder<Constraint>();
        foreach (var text in (spec.Template.Placement?.Constraints ?? []).AddRange(classic))
        {
            var constraint = Parse(text);
            if (constraint is { IsSoft: true })
                soft.Add(constraint);
            else
                hard.Add(constraint);
        }
        return new(hard.ToImmutable(), soft.ToImmutable());
    }

    /// <returns>null for an expression that does not parse</returns>
    public static Constraint? Parse(string text)
    {
        if (Cache.TryGetValue(text, out var known))
            return known;
        if (Cache.Count >= MaxCached)
            Cache.Clear();
        return Cache[text] = Constraint.TryParse(text, out var constraint, out _) ? constraint : null;
    }
}
