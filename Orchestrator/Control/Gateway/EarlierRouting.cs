namespace Orchestrator.Control.Gateway;

/// <summary>For a rollback: merges the proxy options that the old tasks rely on into the current spec. Pure.</summary>
/// <remarks>An example, in which <c>a.com=80</c> is a route from the host a.com to the tasks' port 80:
/// - Revision 1, the <c>target</c> of the rollback, has the image v1 and a.com=80.
/// - Revision 2 adds b.com=80 and keeps the tasks. It is their newest spec, so the options are taken from it.
/// - Revision 3, the update that is rolled back, has the image v2 and only a.com=90.
/// - Revision 4, the current <c>spec</c>, adds c.com=90.
/// The result has all three hosts, each with the port 80.</remarks>
internal static class EarlierRouting
{
    public static ServiceSpec Restore(StateSnapshot state, ServiceRevision target, ServiceSpec spec)
    {
        var service = state.Service(target.ServiceId);
        // Revision 2 in the example. If the old tasks never had a domain, only step 2 can have an effect.
        var earlier = EffectiveSpecs.NewestSpecOf(state, target.ServiceId, target.Number);
        // Revisions 2 to 4. Several revisions can have equal specs, so the instance identifies the first one.
        var history = state.RevisionsOf(target.ServiceId).Select(revision => revision.Spec)
            .SkipWhile(other => !ReferenceEquals(other, earlier)).ToList();

        var earlierRules = RenamedRoutes.ExtendRules(earlier, spec);
        // 1. Undo the next update's changes to headers and redirects, and give back routes taken from other services.
        if (service is not null && history.Count > 1)
            spec = new RoutingRevert(before: earlier, after: history[1]).ForRollback(state, service, spec);
        // 2. Restore the ports on which the old tasks listen.
        spec = EarlierPorts.Restore(spec, earlier);
        // 3. Add back the removed routes, and restore whether the proxy strips their path prefix.
        if (service is not null && GatewayOptions.Domains.IsSet(spec))
        {
            spec = WithRemovedRoutes(state, service, spec, earlier);
            spec = EarlierPaths.WithStripPrefixOf(spec, earlier);
        }
        // 4. Restore the allow-lists and logins.
        return AccessRules.Restore(spec, earlierRules, history);
    }

    /// <summary>Adds back the removed paths and hosts. If the hosts would be rejected, for example because another
    /// namespace uses one of them now, then only the paths are added back.</summary>
    private static ServiceSpec WithRemovedRoutes(
        StateSnapshot state, Service service, ServiceSpec spec, ServiceSpec earlier)
    {
        var withPaths = EarlierPaths.WithRoutes(state, service, spec, earlier);
        var withHosts = EarlierPaths.WithRoutes(state, service, spec, earlier, includesHosts: true);
        if (HostsOf(withHosts).Except(HostsOf(withPaths)).Any())
            withHosts = RouteLabels.WithCertificatesOf(state, withHosts, earlier);
        return RouteAdmission.Check(state, service with { Spec = withHosts }) is null ? withHosts : withPaths;

        static IEnumerable<string> HostsOf(ServiceSpec owner) =>
            GatewayOptions.Domains.Of(owner).Select(route => route.Host);
    }
}
