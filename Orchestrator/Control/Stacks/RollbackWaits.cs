using Orchestrator.Control.Services;

namespace Orchestrator.Control.Stacks;

/// <summary>A rollback to a failed revision runs the one-shots that this revision has not completed. Their dependents
/// must not start before those runs have completed, but a service's rollback waits for no dependency. They are
/// therefore updated, as in a deployment. Pure.</summary>
public static class RollbackWaits
{
    /// <param name="before">the view of the namespace without the release's changes</param>
    /// <param name="after">the same view with them, and with those of the verdicts</param>
    public static List<Change> For(
        StateSnapshot before, StateSnapshot after, Release release, IEnumerable<OneShotVerdict> verdicts)
    {
        var running = verdicts.Where(one => one.Action != OneShotAction.Skip).Select(one => one.Service.Id).ToList();
        if (release.Target is not { HasFailed: true } || running.Count == 0)
            return [];
        return
        [
            .. from service in release.Services.Order(StringComparer.Ordinal).Select(after.ServiceNamed)
               where service is { UpdateStatus.State: UpdateState.RollbackStarted }
               let old = before.Service(service.Id)
               where old is not null && old.TemplateRevision != service.TemplateRevision
               where OneShots.DependenciesOf(after, service).Any(dependency => running.Contains(dependency.Id))
               let update = Revisions.InitialStatus(
                   before, old, service.TemplateRevision, UpdateState.Updating, Revisions.InProgress,
                   service.Meta.UpdatedAt, UpdateReason.None)
               select Change.Update(service with { UpdateStatus = update }),
        ];
    }
}
