using Orchestrator.Control.Store;
using Orchestrator.Core.Options;

namespace Orchestrator.Control.Gateway;

/// <summary>An update may change a program and its port together. The proxy must then reach the old tasks on their old
/// ports and with their old backend TLS setting, both during the update and after a rollback. Pure.</summary>
/// <remarks>A route with port 0 uses the port that <see cref="TargetPorts"/> infers.</remarks>
public static class EarlierPorts
{
    /// <summary>The routes whose current port or TLS setting would be wrong for this task, with the right ones. An
    /// up-to-date task has such routes only while it serves one that is moving to another service.</summary>
    /// <param name="service">with a spec that still includes the moving routes</param>
    public static ImmutableArray<RouteTarget> TargetsOf(StateSnapshot state, Service service, ServiceTask task)
    {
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

    /// <summary>Finds the route of another spec that leads to the same listener of the program. The first match wins:
    /// 1. The route with the same name, which is its host and path.
    /// 2. The namesake of a route that shares this route's port. If a=80 became a=90,b=90, then b=90 matches a=80.
    /// 3. Any route, if each spec uses only one port.</summary>
    /// <returns>null if only the route's own spec has the listener, as for b=90 if a=80 became a=80,b=90</returns>
    internal static HttpRoute? Counterpart(HttpRoute route, ServiceSpec ownSpec, ServiceSpec otherSpec)
    {
        var (routes, otherRoutes) = (GatewayOptions.Domains.Of(ownSpec), GatewayOptions.Domains.Of(otherSpec));
        var othersByName = otherRoutes.ToLookup(GatewayOptions.NameOf);
        var samePort = routes.Where(own => own.Port == route.Port).ToList();
        var namesakes = samePort.Prepend(route).SelectMany(own => othersByName[GatewayOptions.NameOf(own)]);
        var eachHasOnePort = samePort.Count == routes.Length && otherRoutes.DistinctBy(r => r.Port).Count() == 1;
        return namesakes.FirstOrDefault() ?? (eachHasOnePort ? otherRoutes[0] : null);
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

    /// <summary>Restores the port of each entry in the domain label, a list of <c>HOST/PATH=PORT</c>.</summary>
    private static ServiceSpec RestoreRoutePorts(ServiceSpec spec, ServiceSpec earlier)
    {
        var domains = GatewayOptions.Domains;
        var nameOf = domains.Type.ItemKey!;
        var (entries, oldEntries) = (EntriesOf(spec), EntriesOf(earlier));
        var oldByName = oldEntries.ToLookup(nameOf, StringComparer.Ordinal);
        var restored = Array.ConvertAll(
            entries, entry => oldByName[nameOf(entry)].FirstOrDefault() ?? WithPortOfCounterpart(entry));
        if (restored.SequenceEqual(entries))
            return spec;
        var text = restored.SequenceEqual(oldEntries) ? domains.TextIn(earlier) : string.Join(',', restored);
        return RouteLabels.WithOption(spec, domains, text);

        string[] EntriesOf(ServiceSpec owner) => OptionTypes.SplitItems(domains.TextIn(owner)!, allowsCommas: false);

        // For a route that the earlier spec does not have.
        string WithPortOfCounterpart(string entry)
        {
            var name = nameOf(entry);
            if (domains.Of(spec).FirstOrDefault(route => GatewayOptions.NameOf(route) == name) is not { } added)
                return entry;
            var oldPort = Counterpart(added, spec, earlier)?.Port ?? added.Port;
            if (oldPort == added.Port)
                return entry;
            return oldPort > 0 ? $"{name}={oldPort}" : name;
        }
    }
}
