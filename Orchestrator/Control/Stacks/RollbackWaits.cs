using Orchestrator.Control.Services;

namespace Orchestrator.Control.Stacks;

/// <summary>A rollback runs the one-shots for which the services of its target were still waiting. These dependents
/// must not start before those runs have completed, but a service's rollback waits for no dependency. They are
/// therefore updated, as in a deployment. So is the one-shot, which a rotation would otherwise skip. Pure.</summary>
public static class RollbackWaits
{
    /// <param name="before">the view of the namespace without the release's changes</param>
    /// <param name="after">the same view with them, and with those of the verdicts</param>
    public static List<Change> For(
        StateSnapshot before, StateSnapshot after, Release release, IEnumerable<OneShotVerdict> verdicts)
    {
        var running = verdicts.Where(one => one.HoldsDependents).Select(one => one.Service.Id).ToList();
        return running.Count == 0 ? [] :
        [
            .. from service in release.Services.Order(StringComparer.Ordinal).Select(after.ServiceNamed)
               where service is { UpdateStatus.State: UpdateState.RollbackStarted }
               let old = before.Service(service.Id)
               where old is not null && old.TemplateRevision != service.TemplateRevision
               where OneShots.DependenciesOf(after, service).Append(service).Any(one => running.Contains(one.Id))
               let update = Revisions.InitialStatus(
                   before, old, service.TemplateRevision, UpdateState.Updating, Revisions.InProgress,
                   service.Meta.UpdatedAt, UpdateReason.None)
               select Change.Update(service with { UpdateStatus = update }),
        ];
    }
}
