using Orchestrator.Control.Certificates;
using Orchestrator.Control.Services;

namespace Orchestrator.Control.Gateway;

/// <summary>Computes the spec that the gateway (the ingress proxy) enforces. During a rolling update, old tasks still
/// get requests, so the routing that they rely on stays in effect, even if the spec has dropped it. Pure.</summary>
/// <remarks>Suppose that an update changes the image, replaces the route a.com/v1 with a.com/v2, and removes basic
/// authentication. Then /v1 and the authentication stay until the old tasks have stopped. A dropped host, and the old
/// headers and redirects, stay only until the first new task serves. The new tasks have the revision that introduced
/// the current task template, <c>TemplateRevision</c>.</remarks>
public static class EffectiveSpecs
{
    public static Service Of(StateSnapshot state, Service service)
    {
        var spec = RouteCutovers.EffectiveSpec(state, service); // adjusted for routes that are moving between services
        if (GatewayOptions.Domains.IsSet(spec) && service.Revision > 1)
        {
            foreach (var revision in ReachableOldRevisions(state, service))
                spec = KeepRoutingOf(revision, state, service, spec);
            spec = AbandonedUpdates.KeepRules(state, service, spec);
        }
        // If a deployment replaces an auth server, the old server stays in use until the new server listens.
        if (GatewayOptions.Domains.IsSet(spec) && AuthCutovers.SpecToKeep(state, service) is { } lastDeployedSpec)
            spec = AccessRules.KeepAuthServers(spec, lastDeployedSpec);
        return ReferenceEquals(spec, service.Spec) ? service : service with { Spec = spec };
    }

    /// <summary>Adds the routing that the tasks of one old revision need. Routes come before their options, because the
    /// options of a route that the spec lacks would be dropped.</summary>
    private static ServiceSpec KeepRoutingOf(ulong revision, StateSnapshot state, Service service, ServiceSpec spec)
    {
        var specOfOldTasks = NewestSpecOf(state, service.Id, revision);
        var isRevisionBeforeUpdate = revision == service.UpdateStatus?.From;
        if (isRevisionBeforeUpdate && !HasServingNewTask(state, service))
            return KeepAllRouting(state, service, spec, specOfOldTasks);
        spec = EarlierPaths.WithRoutes(state, service, spec, specOfOldTasks);
        return AccessRules.KeepRemoved(spec, RenamedRoutes.ExtendRules(specOfOldTasks, service.Spec));
    }

    /// <summary>While only old tasks serve, their hosts, headers, redirects and strip-prefix stay as well.</summary>
    private static ServiceSpec KeepAllRouting(
        StateSnapshot state, Service service, ServiceSpec spec, ServiceSpec specOfOldTasks)
    {
        // 1. Undo the update's changes to headers and redirects.
        var specOfUpdate = state.Revision(service.Id, service.TemplateRevision)!.Spec;
        spec = new RoutingRevert(before: specOfOldTasks, after: specOfUpdate).WhileOldTasksServe(spec);
        // 2. Add back the removed paths and hosts, and the certificates of those hosts.
        var hostsBefore = CertificateSources.HostsOf(spec);
        spec = EarlierPaths.WithRoutes(state, service, spec, specOfOldTasks, includesHosts: true);
        if (CertificateSources.HostsOf(spec).Except(hostsBefore).Any())
            spec = RouteLabels.WithCertificatesOf(state, spec, specOfOldTasks);
        // 3. Add back the options of the routes: access rules and strip-prefix.
        spec = AccessRules.KeepRemoved(spec, RenamedRoutes.ExtendRules(specOfOldTasks, service.Spec));
        return EarlierPaths.WithStripPrefixOf(spec, specOfOldTasks);
    }

    /// <summary>The spec that applies to this revision's tasks: the newest one with the same task template, because an
    /// update that changes only options adds a revision but keeps the tasks. A spec that has domains is preferred,
    /// because the tasks may still serve domains that a later spec has removed.</summary>
    public static ServiceSpec NewestSpecOf(StateSnapshot state, ServiceId service, ulong revision) =>
        NewestRevisionOf(state, service, revision).Spec;

    /// <summary>The revisions that have the routing of old tasks. They must not be pruned.</summary>
    internal static IEnumerable<ulong> RevisionsWithRoutingInUse(StateSnapshot state, Service service) =>
        from number in ReachableOldRevisions(state, service)
        let newest = NewestRevisionOf(state, service.Id, number)
        where GatewayOptions.Domains.IsSet(newest.Spec)
        select newest.Number;

    private static ServiceRevision NewestRevisionOf(StateSnapshot state, ServiceId service, ulong revision)
    {
        var original = state.Revision(service, revision)!.Spec;
        var revisions = state.RevisionsOf(service)
            .Where(other => TemplateIdentity.AreSameVersion(original, other.Spec)).ToList();
        return revisions.FindLast(other => GatewayOptions.Domains.IsSet(other.Spec)) ?? revisions[^1];
    }

    private static bool HasServingNewTask(StateSnapshot state, Service service) => state.TasksOf(service.Id).Values
        .Any(task => task.Revision == service.TemplateRevision && task.Status.IsServing);

    /// <summary>The revisions with tasks that may still receive requests, newest first.</summary>
    private static IEnumerable<ulong> ReachableOldRevisions(StateSnapshot state, Service service)
    {
        var tasks = state.TasksOf(service.Id).Values;
        var revisions = tasks.Where(task => task.Status.State.HoldsResources()).Select(task => task.Revision)
            .ToHashSet();
        // Requests that are queued during an unfinished update may still reach the version before it.
        if (service.UpdateStatus is { State: UpdateState.Updating or UpdateState.Paused, From: { } from }
            && state.Revision(service.Id, from) is not null && !HasServingNewTask(state, service))
            revisions.Add(from);
        // New tasks need only the stored spec, unless the service has former routes. A former route is moving to
        // another service, and this service serves it until the new owner is ready.
        if (service.FormerRoutes is null)
            revisions.Remove(service.TemplateRevision);
        return revisions.OrderDescending();
    }
}
