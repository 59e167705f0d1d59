namespace Orchestrator.Control.Stacks;

/// <summary>Decides which revisions of a stack are kept: the newest ones, and older ones still needed.</summary>
internal static class RevisionRetention
{
    private const int MaxKept = 10;

    /// <param name="revisions">the history that is about to be stored, oldest first</param>
    public static List<StackRevision> WithoutExpired(List<StackRevision> revisions)
    {
        // A rollback leaves the newest revision, so its possible targets are among the earlier ones.
        var (earlier, targets) = (revisions.SkipLast(1).ToList(), new RollbackTargets(revisions));
        ulong?[] rollbackTargets =
        [
            earlier.FindLast(revision => revision.HasSucceeded)?.Number,
            earlier.FindLast(targets.IsSafe)?.Number,
            targets.Default(), // it may skip a rotation, or a repeated one-shot
            revisions is [.., { HasSucceeded: false } newest] ? newest.RollbackTo : null, // it may be retried
        ];
        var expired = revisions.Where(revision => !revision.IsUnfinished).SkipLast(MaxKept)
            .Where(revision => !rollbackTargets.Contains(revision.Number) && !IsBeingRolledOut(revision));
        var kept = revisions.ExceptBy(expired.Select(old => old.Number), revision => revision.Number).ToList();
        foreach (var (previous, revision) in revisions.Zip(revisions.Skip(1)))
            if (!kept.Contains(previous) && kept.IndexOf(revision) is >= 0 and var index)
                kept[index] = WithExpiredOutcomes(revision, revisions, kept);
        return kept;
    }

    /// <summary>Stores the outcomes that the kept revisions alone would get wrong. Later revisions read them too.
    /// </summary>
    private static StackRevision WithExpiredOutcomes(
        StackRevision revision, List<StackRevision> all, List<StackRevision> kept)
    {
        var lost = DeployedVersions.InDoubt(all, revision)
            .Select(spec => (spec, Outcome: DeployedVersions.OutcomeOf(all, revision, spec)))
            .Where(pair => pair.Outcome != DeployedVersions.OutcomeOf(kept, revision, pair.spec))
            .ToDictionary(pair => pair.spec.Name, pair => (VersionOutcome?)pair.Outcome);
        var services = revision.Services.Select(
            one => one with { ExpiredOutcome = lost.GetValueOrDefault(one.Spec.Name, one.ExpiredOutcome) });
        return lost.Count == 0 ? revision : revision with { Services = [.. services] };
    }

    /// <summary>An external revision records a change such as <c>service update</c>. Its <c>Deployment</c> record only
    /// observes that change's rollout, so it does not count.</summary>
    private static bool IsBeingRolledOut(StackRevision rev) => !rev.IsExternal && rev.Deployment?.IsActive == true;
}
