using Orchestrator.Control.Certificates;
using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;

namespace Orchestrator.Control.Gateway;

/// <summary>
/// The spec that the gateway (the ingress proxy) enforces. During a rolling update, old tasks still get requests, so
/// the paths and access rules that they rely on stay in effect, even if the current spec has dropped them. Pure.
/// </summary>
public static class EffectiveSpecs
{
    public static Service Of(StateSnapshot state, Service service)
    {
        var spec = RouteCutovers.EffectiveSpec(state, service); // adjusted for routes that are moving between services
        if (GatewayOptions.Domains.IsSet(spec) && service.Revision > 1)
            foreach (var revision in EarlierRevisions(state, service))
            {
                var earlier = NewestSpecOf(state, service.Id, revision);
                spec = revision == service.UpdateStatus?.From && !HasServingCurrentTask(state, service)
                    ? BeforeFirstNewTask(state, service, spec, earlier)
                    : AccessRules.KeepRemoved(EarlierPaths.WithRoutes(state, service, spec, earlier), earlier);
            }
        if (GatewayOptions.Domains.IsSet(spec) && AuthCutovers.SpecToKeep(state, service) is { } deployed)
            spec = AccessRules.KeepAuthServers(spec, deployed);
        return ReferenceEquals(spec, service.Spec) ? service : service with { Spec = spec };
    }

    /// <summary>Only old tasks serve, so they also keep their hosts, redirects, headers and path prefixes.</summary>
    private static ServiceSpec BeforeFirstNewTask(
        StateSnapshot state, Service service, ServiceSpec spec, ServiceSpec earlier)
    {
        var release = state.Revision(service.Id, service.TemplateRevision)!.Spec;
        spec = new ReleasedRouting(state, service, earlier, release).Undo(spec, dropsRoutes: false);
        var withHosts = EarlierPaths.WithRoutes(state, service, spec, earlier, includesHosts: true);
        if (CertificateSources.HostsOf(withHosts).Except(CertificateSources.HostsOf(spec)).Any())
            withHosts = DomainRollback.WithCertificatesOf(state, withHosts, earlier);
        return EarlierPaths.WithStripPrefixOf(AccessRules.KeepRemoved(withHosts, earlier), earlier);
    }

    /// <summary>The spec that applies to this revision's tasks: the newest one with the same task template, because an
    /// update that changes only options adds a revision but keeps the tasks. A spec that has domains is preferred,
    /// because the tasks may still serve domains that a later spec has removed.</summary>
    public static ServiceSpec NewestSpecOf(StateSnapshot state, ServiceId service, ulong revision)
    {
        var original = state.Revision(service, revision)!.Spec;
        var specs = state.RevisionsOf(service).Select(other => other.Spec)
            .Where(other => TemplateIdentity.AreSameVersion(original, other)).ToList();
        return specs.FindLast(GatewayOptions.Domains.IsSet) ?? specs[^1];
    }

    private static bool HasServingCurrentTask(StateSnapshot state, Service service) => state.TasksOf(service.Id).Values
        .Any(task => task.Revision == service.TemplateRevision && task.Status.IsServing);

    /// <summary>The revisions that requests may still reach, newest first.</summary>
    private static IEnumerable<ulong> EarlierRevisions(StateSnapshot state, Service service)
    {
        var tasks = state.TasksOf(service.Id).Values;
        var revisions = tasks.Where(task => task.Status.State.HoldsResources()).Select(task => task.Revision)
            .ToHashSet();
        // Requests that are queued during an unfinished update may still reach the version before it.
        if (service.UpdateStatus is { State: UpdateState.Updating or UpdateState.Paused, From: { } from }
            && state.Revision(service.Id, from) is not null && !HasServingCurrentTask(state, service))
            revisions.Add(from);
        if (service.FormerRoutes is null) // no route is moving from this service to another one
            revisions.Remove(service.TemplateRevision); // so the up-to-date tasks need only the current spec
        return revisions.OrderDescending();
    }
}
