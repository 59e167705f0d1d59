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
            && (SpecIn(revision, service) is null
                || OriginOf(history, revision, service.Spec.Name) is not { HasSucceeded: false }));
    }

    /// <summary>A revision also records the services that its deployment has not covered. Its outcome says nothing
    /// about those.</summary>
    /// <returns>the last revision up to this one that has covered the service; null if that has expired</returns>
    public static StackRevision? OriginOf(StackRevisions history, StackRevision revision, string service) =>
        history.All.LastOrDefault(old =>
            old.Number <= revision.Number && old.Deployment?.Services.Contains(service) != false);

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
