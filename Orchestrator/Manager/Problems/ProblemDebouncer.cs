namespace Orchestrator.Manager.Problems;

/// <summary>
/// Debounces problems: stores one after it has lasted for the open delay, and deletes it after it has been absent for
/// the resolve delay. The timestamps are only in memory, so a new leader starts the delays again.
/// </summary>
internal sealed class ProblemDebouncer
{
    /// <summary>Longer than the restart of a task or a daemon, or a quick reboot.</summary>
    public static readonly TimeSpan OpenDelay = TimeSpan.FromSeconds(45);

    /// <summary>A problem that recurs within this time stays open, as between the runs of a crashing task.</summary>
    public static readonly TimeSpan ResolveDelay = TimeSpan.FromSeconds(15);

    private const int MaxChanges = 100;
    private const int MaxTextLength = 600;
    private const int MaxAffected = 200;

    private readonly Dictionary<string, Observation> _observed = new(StringComparer.Ordinal);
    private readonly ProblemEffects _effects = new();

    /// <returns>the changes to the stored problems, and when the next delay ends</returns>
    public (ImmutableArray<Change> Changes, DateTimeOffset? Due) Decide(
        StateSnapshot state, ImmutableArray<Problem> problems, DateTimeOffset now)
    {
        var stored = state.All(StoredKinds.Problems);
        var (changes, delays) = (new List<Change?>(), new List<DateTimeOffset>());
        _effects.Observe(state, problems, now);
        foreach (var problem in problems)
            changes.Add(ObservePresent(problem, stored.GetValueOrDefault(problem.Id), now, delays));
        // The cause may be gone at the next evaluation, as when a script replaces a node at its alert.
        var announced = changes.OfType<Change>().Select(change => change.Key).ToHashSet(StringComparer.Ordinal);
        _effects.Record(state, problems, announced.Contains, now);
        var present = problems.Select(problem => problem.Id).Concat(_effects.UnresolvedCauses());
        foreach (var id in _observed.Keys.Union(stored.Keys).Except(present).ToList())
            changes.Add(ObserveAbsent(id, stored.GetValueOrDefault(id), now, delays));
        return ([.. changes.OfType<Change>().Take(MaxChanges)], delays.Count > 0 ? delays.Min() : null);
    }

    private Change? ObservePresent(Problem problem, OpenProblem? open, DateTimeOffset now, List<DateTimeOffset> delays)
    {
        var isNew = open is null || (problem.IsCritical && !open.IsCritical) || AffectsMore(problem, open)
            || now - open.Meta.UpdatedAt >= problem.RepeatInterval;
        var since = isNew ? _observed.GetValueOrDefault(problem.Id)?.NewSince ?? now : (DateTimeOffset?)null;
        _observed[problem.Id] = new Observation(since, AbsentSince: null);
        if (since is null || _effects.IsExplained(problem))
            return null;
        var mayBeTransient = problem.MayBeTransient || (open is not null && !problem.Affects.IsEmpty);
        var due = since.Value + (mayBeTransient ? OpenDelay : TimeSpan.Zero);
        if (due <= now)
            return open is null
                ? Change.Create(RowOf(problem, ObjectMeta.New(now)))
                : Change.Update(RowOf(problem, open.Meta.Touched(now)));
        delays.Add(due);
        return null;
    }

    private static bool AffectsMore(Problem problem, OpenProblem open) =>
        problem.Affects.Take(MaxAffected).Except(ProblemEvents.AffectedOf(open.Attributes)).Any();

    private Change? ObserveAbsent(string id, OpenProblem? open, DateTimeOffset now, List<DateTimeOffset> delays)
    {
        var observation = _observed.GetValueOrDefault(id) ?? new Observation(null, null);
        var absentSince = observation.AbsentSince ?? now;
        _observed[id] = observation with { AbsentSince = absentSince };
        if (absentSince + ResolveDelay > now)
            delays.Add(absentSince + ResolveDelay);
        else if (open is not null)
            return Change.Delete(open);
        else
            _observed.Remove(id);
        return null;
    }

    public static ImmutableSortedDictionary<string, string> AttributesOf(Problem problem)
    {
        (string Name, string? Value)[] attributes =
        [
            ("name", problem.Finding.Summary), ("kind", problem.KindName),
            ("severity", problem.SeverityName),
            (ProblemEvents.Cause, problem.Finding.Detail), (ProblemEvents.Fix, problem.Finding.Fix.Replace("\n", "; ")),
            ("service", problem.Service?.Spec.Name), ("node", problem.Node?.Description.Hostname),
            (ClusterEvent.NamespaceAttribute, problem.Namespace),
        ];
        var affected = problem.Affects.IsEmpty
            ? StringMap.Empty
            : StringMap.Empty.Add(ProblemEvents.Affects, string.Join(", ", problem.Affects.Take(MaxAffected)));
        return affected.AddRange(attributes.Where(pair => pair.Value is { Length: > 0 }).Select(pair =>
            KeyValuePair.Create(
                pair.Name, pair.Value!.Length > MaxTextLength ? pair.Value[..MaxTextLength] + "…" : pair.Value)));
    }

    private static OpenProblem RowOf(Problem problem, ObjectMeta meta) => new()
    {
        Id = problem.Id, Meta = meta, IsCritical = problem.IsCritical, Attributes = AttributesOf(problem),
    };

    /// <param name="NewSince">since when the problem has been new, newly critical, or has affected more</param>
    private sealed record Observation(DateTimeOffset? NewSince, DateTimeOffset? AbsentSince);
}
