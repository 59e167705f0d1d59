namespace Orchestrator.Manager.Problems;

/// <summary>Remembers which problems an announced one has explained, because they need time to recover from it.
/// </summary>
internal sealed class ProblemEffects
{
    /// <summary>A task that has crashed repeatedly may wait this long for its restart, and then has to start.</summary>
    public static readonly TimeSpan RecoveryTime = Defaults.RestartDelayCap + TimeSpan.FromMinutes(1);

    private readonly Dictionary<string, Effect> _effects = new(StringComparer.Ordinal);

    /// <summary>The problem is not announced: it has a cause, or is recovering from one.</summary>
    public bool IsExplained(Problem problem) => problem.CauseId is not null || _effects.ContainsKey(problem.Id);

    /// <summary>The causes that stay open, because an outage that they have announced continues.</summary>
    public HashSet<string> UnresolvedCauses() =>
        [.. _effects.Values.Where(effect => effect.IsOutage).Select(effect => effect.CauseId)];

    public void Observe(StateSnapshot state, ImmutableArray<Problem> problems, DateTimeOffset now)
    {
        // The data of a lost node is restored after the node's removal, and its services wait without a problem.
        var isRestoring = _effects.Count > 0
            && state.All(StoredKinds.BackupRuns).Values.Any(run => run is { IsRestore: true, IsFinished: false });
        Record(state, problems, state.All(StoredKinds.Problems).ContainsKey, now);
        foreach (var (id, effect) in _effects.ToList())
            if (isRestoring)
                _effects[id] = effect with { ExplainedAt = now, SeenAt = now };
            else if (now - effect.ExplainedAt >= RecoveryTime || now - effect.SeenAt >= ProblemDebouncer.ResolveDelay)
                _effects.Remove(id);
    }

    /// <summary>Remembers the effects of the causes that are announced, or are being announced.</summary>
    public void Record(
        StateSnapshot state, ImmutableArray<Problem> problems, Func<string, bool> isAnnounced, DateTimeOffset now)
    {
        var stored = state.All(StoredKinds.Problems);
        foreach (var problem in problems)
        {
            var known = _effects.GetValueOrDefault(problem.Id);
            var cause = problem.CauseId is { } id && isAnnounced(id) ? id : known?.CauseId;
            if (cause is not null && !stored.ContainsKey(problem.Id))
                _effects[problem.Id] =
                    new(cause, problem.IsCritical, problem.CauseId is null ? known!.ExplainedAt : now, SeenAt: now);
        }
    }

    private sealed record Effect(string CauseId, bool IsOutage, DateTimeOffset ExplainedAt, DateTimeOffset SeenAt);
}
