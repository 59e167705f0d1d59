using Orchestrator.Control.Secrets;
using Orchestrator.Control.Services;

namespace Orchestrator.Control.Stacks;

/// <summary>Finds the version of a service that its stack last deployed successfully. That version keeps working while
/// a newer one waits for its migration, which is a job whose completion the service depends on. Pure.</summary>
public static class DeployedVersions
{
    /// <returns>null if no successful deployment has the service</returns>
    public static ServiceSpec? SpecOf(StateSnapshot state, Service service) =>
        SpecIn(LastSuccessOf(state, service), service);

    /// <summary>The last successful revision that does not hold the service from an unsuccessful one.</summary>
    public static StackRevision? LastSuccessOf(StateSnapshot state, Service service)
    {
        if (StackObjects.StackOf(service) is not { } stack)
            return null;
        var history = new StackRevisions(state.In(service.Namespace), stack);
        return history.All.LastOrDefault(revision => revision.HasSucceeded && !history.HasFailed(revision)
            && (SpecIn(revision, service) is not { } spec
                || OutcomeOf(history.All, revision, spec) == VersionOutcome.Succeeded));
    }

    /// <summary>A revision also records the services that its deployment has not covered. Its own outcome says nothing
    /// about those.</summary>
    /// <param name="spec">one of the revision's</param>
    public static VersionOutcome OutcomeOf(IEnumerable<StackRevision> history, StackRevision revision, ServiceSpec spec)
    {
        foreach (var old in history.Where(old => old.Number <= revision.Number).Reverse())
        {
            var recorded = old.Services.FirstOrDefault(service => service.Spec.Name == spec.Name);
            var own = old.HasSucceeded ? VersionOutcome.Succeeded
                : old.HasFailed ? VersionOutcome.Failed : VersionOutcome.Unfinished;
            if ((old.Deployment?.Services.Contains(spec.Name) == false ? recorded?.ExpiredOutcome : own) is { } outcome)
                return outcome == VersionOutcome.Succeeded
                    || (recorded is not null && TemplateIdentity.AreSameVersion(recorded.Spec, spec))
                    ? outcome
                    : VersionOutcome.Reverted;
        }
        return VersionOutcome.Succeeded;
    }

    /// <summary>Whether the revision has the service in a version that has not become ready.</summary>
    public static bool IsUnproven(IEnumerable<StackRevision> history, StackRevision revision, ServiceSpec? spec) =>
        spec is not null && OutcomeOf(history, revision, spec) is VersionOutcome.Unfinished or VersionOutcome.Failed;

    /// <summary>The specs that may have an unsuccessful <see cref="OutcomeOf"/>, which is slow for many services.
    /// </summary>
    public static IEnumerable<ServiceSpec> InDoubt(IEnumerable<StackRevision> history, StackRevision revision) =>
        revision.Services.Select(service => service.Spec).IntersectBy(
            history.SelectMany(old => old.Services.Where(one => !old.HasSucceeded || one.ExpiredOutcome is not null))
                .Select(service => service.Spec.Name).Except(revision.Deployment?.Services ?? []),
            spec => spec.Name);

    public static ServiceSpec? SpecIn(StackRevision? revision, Service service) =>
        revision?.Services.FirstOrDefault(recorded => recorded.Spec.Name == service.Spec.Name)?.Spec;

    /// <returns>the service's newest revision that starts the same tasks as <see cref="SpecOf"/>, or null</returns>
    public static ServiceRevision? Of(StateSnapshot state, Service service) => SpecOf(state, service) is { } deployed
        ? state.RevisionsOf(service.Id).LastOrDefault(old => FileVersions.AreSameExceptRotations(old.Spec, deployed))
        : null;

    /// <returns>the earlier revision that a scheduled job runs because its migration has failed, or null</returns>
    public static ulong? FallbackOfJob(StateSnapshot state, Service job)
    {
        var hasFailedMigration = ServiceOptions.DependsOn.Of(job.Spec).Any(dependency =>
            dependency is { Condition: StartCondition.Completed, IsOptional: false }
            && state.In(job.Namespace).ResolveService(dependency.Service) is { } migration
            && JobDependencies.HasFailed(state, migration));
        return hasFailedMigration && Of(state, job) is { } deployed && deployed.Number < job.TemplateRevision
            ? deployed.Number
            : null;
    }
}
