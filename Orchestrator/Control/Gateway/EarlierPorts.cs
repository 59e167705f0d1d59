namespace Orchestrator.Control.Gateway;

/// <summary>An update may change a program and its port together. The proxy must then reach the old tasks on their old
/// ports and with their old backend TLS setting, both during the update and after a rollback. Pure.</summary>
/// <remarks>A route with port 0 uses the port that <see cref="TargetPorts"/> infers.</remarks>
public static class EarlierPorts
{
    /// <summary>The port and TLS setting for each route whose current ones would be wrong for this task.</summary>
    /// <param name="service">with the spec that the gateway enforces; see <see cref="EffectiveSpecs"/></param>
    public static ImmutableArray<RouteTarget> TargetsOf(StateSnapshot state, Service service, ServiceTask task)
    {
        // Former routes have left the spec, but are served until another service has taken them over. They may need an
        // earlier port even for an up-to-date task.
        var hasOnlyCurrentPorts = task.Revision == service.TemplateRevision && service.FormerRoutes is null;
        if (hasOnlyCurrentPorts || !GatewayOptions.Domains.IsSet(service.Spec))
            return [];
        var earlier = service with { Spec = EffectiveSpecs.NewestSpecOf(state, service.Id, task.Revision) };
        if (!GatewayOptions.Domains.IsSet(earlier.Spec) || ReferenceEquals(earlier.Spec, service.Spec))
            return [];
        var targets = ImmutableArray.CreateBuilder<RouteTarget>();
        foreach (var route in GatewayOptions.Domains.Of(service.Spec))
        {
            if (Counterpart(route, service.Spec, earlier.Spec) is not { } oldRoute)
                continue;
            var old = BackendOf(earlier, oldRoute);
            if (old.Port > 0 && old != BackendOf(service, route))
                targets.Add(new() { Host = route.Host, Path = route.Path, Port = old.Port, UsesTls = old.UsesTls });
        }
        return targets.ToImmutable();

        // How the proxy would reach the task under the owner's spec.
        (int Port, bool UsesTls) BackendOf(Service owner, HttpRoute route) => (
            route.Port > 0 ? route.Port : TargetPorts.Of(state, owner, task),
            RouteOptions.BackendTls.Read(RouteOverrides.LabelsAt(owner.Spec, route.Host, route.Path)));
    }

    /// <summary>Finds the route of another spec that leads to the same listener of the program. In the examples,
    /// <c>a=80</c> is a route with the name (host and path) a and the port 80.</summary>
    /// <returns>null if only the route's own spec has the listener, as for b=90 if a=80 became a=80,b=90</returns>
    internal static HttpRoute? Counterpart(HttpRoute route, ServiceSpec ownSpec, ServiceSpec otherSpec)
    {
        var (routes, otherRoutes) = (GatewayOptions.Domains.Of(ownSpec), GatewayOptions.Domains.Of(otherSpec));
        var othersByName = otherRoutes.ToLookup(GatewayOptions.NameOf);
        // 1. The other spec has the same route: if a=80 became a=90, then a=90 matches a=80.
        if (othersByName[GatewayOptions.NameOf(route)].FirstOrDefault() is { } sameRoute)
            return sameRoute;
        // 2. Routes with one port share a listener: if a=80 became a=90,b=90, then b=90 matches a=80, as a=90 does.
        var samePort = routes.Where(own => own.Port == route.Port).ToList();
        if (samePort.SelectMany(own => othersByName[GatewayOptions.NameOf(own)]).FirstOrDefault() is { } sameListener)
            return sameListener;
        // 3. Each spec has only one listener: if a=80 became b=90, then b=90 matches a=80.
        var eachHasOnePort = samePort.Count == routes.Length && otherRoutes.DistinctBy(r => r.Port).Count() == 1;
        return eachHasOnePort ? otherRoutes[0] : null;
    }

    /// <summary>For a rollback: restores the ports of the service mesh and of the gateway, and backend TLS.</summary>
    internal static ServiceSpec Restore(ServiceSpec spec, ServiceSpec earlier)
    {
        var bothHaveDomains = GatewayOptions.Domains.IsSet(earlier) && GatewayOptions.Domains.IsSet(spec);
        if (bothHaveDomains || (HttpOptions.Ports.IsSet(earlier) && HttpOptions.Ports.IsSet(spec)))
            spec = RouteLabels.WithOption(spec, HttpOptions.Ports, HttpOptions.Ports.TextIn(earlier));
        if (!bothHaveDomains)
            return spec;
        spec = RouteLabels.WithOption(spec, GatewayOptions.Port, GatewayOptions.Port.TextIn(earlier));
        return RestoreRoutePorts(RestoreBackendTls(spec, earlier), earlier);
    }

    private static ServiceSpec RestoreBackendTls(ServiceSpec spec, ServiceSpec earlier)
    {
        spec = RouteLabels.WithOption(spec, RouteOptions.BackendTls, RouteOptions.BackendTls.TextIn(earlier));
        var (current, old) = (RouteOptions.Overrides.Of(spec), RouteOptions.Overrides.Of(earlier));
        return current.Any(IsBackendTls) || old.Any(IsBackendTls)
            ? RouteOverrides.WithItems(spec, current.RemoveAll(IsBackendTls).Concat(old.Where(IsBackendTls)))
            : spec;

        static bool IsBackendTls(RouteOverride item) => item.Option == RouteOptions.BackendTls;
    }

    /// <summary>Restores the port of each entry in the domain label, a list of <c>HOST/PATH=PORT</c>. This edits the
    /// label's text instead of formatting the parsed routes, so the entries keep their spelling.</summary>
    private static ServiceSpec RestoreRoutePorts(ServiceSpec spec, ServiceSpec earlier)
    {
        var domains = GatewayOptions.Domains;
        var (entries, oldEntries) = (EntriesOf(spec), EntriesOf(earlier));
        var oldByName = oldEntries.ToLookup(NameOfEntry, StringComparer.Ordinal);
        var restored = Array.ConvertAll(
            entries, entry => oldByName[NameOfEntry(entry)].FirstOrDefault() ?? WithOldPort(entry, spec, earlier));
        if (restored.SequenceEqual(entries))
            return spec;
        var text = restored.SequenceEqual(oldEntries) ? domains.TextIn(earlier) : string.Join(',', restored);
        return RouteLabels.WithOption(spec, domains, text);

        string[] EntriesOf(ServiceSpec owner) => OptionTypes.SplitItems(domains.TextIn(owner)!, allowsCommas: false);
    }

    /// <summary>Gives an entry that the earlier spec lacks the port of its <see cref="Counterpart"/>, if any.</summary>
    private static string WithOldPort(string addedEntry, ServiceSpec spec, ServiceSpec earlier)
    {
        var name = NameOfEntry(addedEntry);
        var route = GatewayOptions.Domains.Of(spec).FirstOrDefault(item => GatewayOptions.NameOf(item) == name);
        if (route is null || Counterpart(route, spec, earlier) is not { } old || old.Port == route.Port)
            return addedEntry;
        return old.Port > 0 ? $"{name}={old.Port}" : name;
    }

    private static string NameOfEntry(string entry) => GatewayOptions.Domains.Type.ItemKey!(entry);
}
