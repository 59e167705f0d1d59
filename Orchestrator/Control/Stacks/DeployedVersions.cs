using Orchestrator.Control.Secrets;
using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;

namespace Orchestrator.Control.Stacks;

/// <summary>The version of a service that keeps working while a newer one waits for its migration. Pure.</summary>
public static class DeployedVersions
{
    /// <returns>the newest revision with the tasks of the stack's last successful deployment, or null</returns>
    public static ServiceRevision? Of(StateSnapshot state, Service service)
    {
        if (StackObjects.StackOf(service) is not { } stack)
            return null;
        var deployed = new StackRevisions(state.In(service.Namespace), stack).LastSucceeded?.Services
            .FirstOrDefault(recorded => recorded.Spec.Name == service.Spec.Name)?.Spec;
        return deployed is null
            ? null
            : state.RevisionsOf(service.Id).LastOrDefault(old => FileVersions.AreSameRelease(old.Spec, deployed));
    }

    /// <returns>the earlier revision that a scheduled job runs because its migration has failed, or null</returns>
    public static ulong? FallbackOfJob(StateSnapshot state, Service job)
    {
        var hasFailedMigration = ServiceOptions.DependsOn.Of(job.Spec).Any(dependency =>
            dependency.Condition == StartCondition.Completed
            && state.In(job.Namespace).ResolveService(dependency.Service) is { } migration
            && UpdateGate.HasFailed(state, migration));
        return hasFailedMigration && Of(state, job) is { } deployed && deployed.Number < job.TemplateRevision
            ? deployed.Number
            : null;
    }
}
