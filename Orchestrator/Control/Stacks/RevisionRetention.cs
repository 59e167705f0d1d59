namespace Orchestrator.Control.Stacks;

/// <summary>Decides which revisions of a stack are kept: the newest ones, and older ones still needed.</summary>
internal static class RevisionRetention
{
    private const int MaxKept = 10;

    /// <param name="revisions">the history that is about to be stored, oldest first</param>
    public static List<StackRevision> WithoutExpired(List<StackRevision> revisions, RollbackTargets targets)
    {
        // A rollback leaves the newest revision, so its possible targets are among the earlier ones.
        var earlier = revisions.SkipLast(1).ToList();
        ulong?[] rollbackTargets =
        [
            earlier.FindLast(revision => revision.HasSucceeded)?.Number,
            earlier.FindLast(targets.IsSafe)?.Number,
            new RollbackTargets(revisions).Default(), // it may skip a rotation, or a repeated one-shot
            revisions is [.., { HasSucceeded: false } newest] ? newest.RollbackTo : null, // it may be retried
        ];
        var expired = revisions.Where(revision => !revision.IsUnfinished).SkipLast(MaxKept)
            .Where(revision => !rollbackTargets.Contains(revision.Number) && !IsBeingRolledOut(revision))
            .Where(revision => !ShowsUnprovenService(revision, revisions));
        return revisions.ExceptBy(expired.Select(revision => revision.Number), revision => revision.Number).ToList();
    }

    /// <summary>Whether a later successful revision has a service from this unsuccessful one, without having deployed
    /// it. Only this revision shows that the service's version has never worked.</summary>
    private static bool ShowsUnprovenService(StackRevision revision, List<StackRevision> all)
    {
        if (revision is not { HasSucceeded: false, Deployment: { } deployment })
            return false;
        var unproven = deployment.Services.ToHashSet(StringComparer.Ordinal);
        foreach (var later in all.Where(other => other.Number > revision.Number))
        {
            unproven.ExceptWith(later.Deployment?.Services ?? deployment.Services);
            if (later.HasSucceeded && later.Services.Any(service => unproven.Contains(service.Spec.Name)))
                return true;
        }
        return false;
    }

    /// <summary>An external revision records a change such as <c>service update</c>. Its <c>Deployment</c> record only
    /// observes that change's rollout, so it does not count.</summary>
    private static bool IsBeingRolledOut(StackRevision rev) => !rev.IsExternal && rev.Deployment?.IsActive == true;
}
