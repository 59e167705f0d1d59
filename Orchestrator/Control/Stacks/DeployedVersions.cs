using Orchestrator.Control.Secrets;
using Orchestrator.Control.Services;

namespace Orchestrator.Control.Stacks;

/// <summary>Finds the version of a service that its stack last deployed successfully. That version keeps working while
/// a newer one waits for its migration, which is a job whose completion the service depends on. Pure.</summary>
public static class DeployedVersions
{
    /// <returns>null if no successful deployment has the service</returns>
    public static ServiceSpec? SpecOf(StateSnapshot state, Service service) =>
        StackObjects.StackOf(service) is { } stack
            ? SpecIn(new StackRevisions(state.In(service.Namespace), stack).LastSucceeded, service)
            : null;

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
