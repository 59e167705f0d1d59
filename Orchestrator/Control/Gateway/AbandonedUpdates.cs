using Orchestrator.Control.Services;

namespace Orchestrator.Control.Gateway;

/// <summary>An update may drop a login because its new version has one of its own. If it fails, and the next update
/// returns to the old image without the login, the old tasks count as current again. Pure.</summary>
internal static class AbandonedUpdates
{
    /// <summary>Adds the access rules that such an update dropped, until the tasks that outlived it stop.</summary>
    public static ServiceSpec KeepRules(StateSnapshot state, Service service, ServiceSpec spec)
    {
        foreach (var earlier in RevisionsWithKeptRules(state, service))
            spec = AccessRules.KeepRemoved(spec, RenamedRoutes.ExtendRules(earlier.Spec, service.Spec));
        return spec;
    }

    /// <summary>The last revision before each such update, oldest first. No later revision may be pruned.</summary>
    public static IEnumerable<ServiceRevision> RevisionsWithKeptRules(StateSnapshot state, Service service)
    {
        var revisions = state.RevisionsOf(service.Id).ToList();
        // A pruned revision may have removed a rule on purpose, so only the history after the last gap counts.
        revisions = [.. revisions.Where((item, at) => item.Number + (ulong)(revisions.Count - at) > service.Revision)];
        for (var index = 0; index + 2 < revisions.Count; index++)
        {
            var earlier = revisions[index].Spec;
            if (!AccessRules.Of(earlier).Any())
                continue;
            var returnIndex = revisions.FindIndex(
                index + 1, next => TemplateIdentity.AreSameVersion(earlier, next.Spec));
            if (returnIndex <= index + 1)
                continue;
            // If the update kept the rules, or they were restored since, then a later removal is meant for these tasks.
            if (revisions.Skip(returnIndex - 1).Any(later => HasRulesOf(earlier, later.Spec)))
                continue;
            if (HasTaskFromBefore(state, revisions[returnIndex]))
                yield return revisions[index];
        }
    }

    private static bool HasRulesOf(ServiceSpec earlier, ServiceSpec later)
    {
        if (!GatewayOptions.Domains.IsSet(later))
            return false;
        var rules = RouteLabels.WithRoutes(RenamedRoutes.ExtendRules(earlier, later), GatewayOptions.Domains.Of(later));
        return ReferenceEquals(later, AccessRules.KeepRemoved(later, rules));
    }

    private static bool HasTaskFromBefore(StateSnapshot state, ServiceRevision revision) =>
        state.TasksOf(revision.ServiceId).Values.Any(task => task.Status.State.HoldsResources()
            && task.Meta.CreatedAt < revision.Meta.CreatedAt
            && TemplateIdentity.AreSameVersion(state.SpecOf(task), revision.Spec));
}
