using Orchestrator.Control.Services;

namespace Orchestrator.Control.Stacks;

/// <summary>Decides which revisions of a stack are safe to roll back to, and which ones are kept.</summary>
internal sealed class RevisionRetention(IReadOnlyList<StackRevision> storedHistory)
{
    private const int MaxKept = 10;

    /// <summary>Keeps the newest revisions, and also possible rollback targets and running deployments.</summary>
    public List<StackRevision> WithoutExpired(List<StackRevision> revisions)
    {
        var lastSucceeded = revisions.SkipLast(1).LastOrDefault(rev => rev.HasSucceeded)?.Number;
        var lastSafe = revisions.SkipLast(1).LastOrDefault(IsSafeRollbackTarget)?.Number;
        var pendingTarget = revisions.LastOrDefault() is { HasSucceeded: false } newest ? newest.RollbackTo : null;
        var expired = revisions.Where(rev => !rev.IsUnfinished).SkipLast(MaxKept).Where(rev => !MustKeep(rev));
        return revisions.ExceptBy(expired.Select(rev => rev.Number), rev => rev.Number).ToList();

        bool MustKeep(StackRevision rev) => rev.Number == lastSucceeded || rev.Number == lastSafe
            || rev.Number == pendingTarget || IsRunningDeployment(rev);
    }

    /// <summary>An external revision records a change such as <c>service update</c>. Its <c>Deployment</c> record only
    /// observes that change's rollout, so it does not count.</summary>
    private static bool IsRunningDeployment(StackRevision rev) => !rev.IsExternal && rev.Deployment?.IsActive == true;

    /// <summary>The revision succeeded, and has no service version left over from an unsuccessful deployment.</summary>
    public bool IsSafeRollbackTarget(StackRevision revision)
    {
        if (revision is not { RollbackTo: null, Deployment: { } deployment })
            return revision.HasSucceeded;
        // A partial deployment also records the stack's other services, without waiting for them.
        var untouched = revision.Services.ExceptBy(deployment.Services, service => service.Spec.Name);
        return revision.HasSucceeded
            && !untouched.Any(service => IsFromFailedDeployment(service.Spec, revision.Number));
    }

    /// <summary>Ignores services that run to completion, like jobs, because a rollback does not revert them.</summary>
    private bool IsFromFailedDeployment(ServiceSpec spec, ulong before) => !OneShots.RunsToCompletion(spec)
        && LastDeploymentOf(spec.Name, before) is { HasSucceeded: false } failed
        && failed.Services.Any(old => old.Spec.Name == spec.Name && TemplateIdentity.AreSameVersion(old.Spec, spec));

    private StackRevision? LastDeploymentOf(string service, ulong before) => storedHistory
        .LastOrDefault(rev => rev.Number < before && rev.Deployment?.Services.Contains(service) == true);
}
