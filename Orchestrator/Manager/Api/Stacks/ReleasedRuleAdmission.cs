using Orchestrator.Control.Stacks;
using Orchestrator.Core.Names;

namespace Orchestrator.Manager.Api.Stacks;

/// <summary>Connects the separate requests in which Docker's client removes a service or domain and adds its successor.
/// Any other client takes a released domain as it states it, which is the way to drop the rules.</summary>
internal static class ReleasedRuleAdmission
{
    /// <returns>the changes of the <see cref="ReleasedRules"/> records, to commit with the given ones</returns>
    /// <exception cref="ApiException">Docker's client would drop a rule that a command has set</exception>
    public static IEnumerable<Change> Admit(ManagerContext manager, StateSnapshot state, ImmutableArray<Change> changes)
    {
        var written = changes.Select(change => change.Value).OfType<Service>().ToList();
        var taken = ReleasedRuleRecords.RemoveTaken(state, written);
        if (!UserAgents.IsDocker(manager.UserAgent))
            return taken;
        foreach (var service in written)
            if (DroppedRules.AfterRelease(state, service) is { } refusal)
                throw ApiException.Conflict(refusal);
        var added =
            from change in changes
            where change is { Table: Table.Services, Kind: not ChangeKind.Precondition }
            let old = state.Service(new ServiceId(change.Key))
            where old is not null
            from record in ReleasedRuleRecords.Add(state, old, change.Value as Service, manager.Time.GetUtcNow())
            select record;
        return added.UnionBy(taken, change => change.Key); // a record may be both taken and the oldest
    }
}
