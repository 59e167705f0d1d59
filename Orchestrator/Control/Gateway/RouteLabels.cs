namespace Orchestrator.Control.Gateway;

/// <summary>Edits the labels in which a spec stores its HTTP routes and proxy options. Pure.</summary>
internal static class RouteLabels
{
    /// <param name="text">null removes the option</param>
    public static ServiceSpec WithOption(ServiceSpec spec, ServiceOption option, string? text) => spec with
    {
        Labels = text is null ? spec.Labels.Remove(option.Label) : spec.Labels.SetItem(option.Label, text),
    };

    /// <summary>Replaces the selected labels with those of the source. One that the source lacks is removed.</summary>
    public static ServiceSpec CopyFrom(ServiceSpec source, ServiceSpec spec, Func<string, bool> isSelected) => spec with
    {
        Labels = spec.Labels.RemoveRange(spec.Labels.Keys.Where(isSelected))
            .SetItems(source.Labels.Where(label => isSelected(label.Key))),
    };

    /// <summary>Replaces the options with those of the source, also their values for single hosts and paths.</summary>
    public static ServiceSpec WithOptionsOf(ServiceSpec source, ServiceSpec spec, ServiceOption[] options)
    {
        var (own, copied) = (RouteOptions.Overrides.Of(spec), RouteOptions.Overrides.Of(source).Where(IsCopied));
        spec = options.Aggregate(spec, (next, option) => WithOption(next, option, option.TextIn(source)));
        return own.Where(IsCopied).SequenceEqual(copied)
            ? spec
            : RouteOverrides.WithItems(spec, own.RemoveAll(IsCopied).Concat(copied));

        bool IsCopied(RouteOverride item) => options.Contains(item.Option);
    }

    public static ServiceSpec WithoutDomains(ServiceSpec spec) =>
        spec with { Labels = spec.Labels.RemoveRange(OfDomains(spec).Keys) };

    public static bool HasOtherHosts(ServiceSpec spec, ServiceSpec than) => GatewayOptions.RoutesOf(spec)
        .ExceptBy(GatewayOptions.RoutesOf(than).Select(route => route.Host), route => route.Host).Any();

    /// <summary>Replaces the domains and redirects, and drops the per-route options that no longer apply.</summary>
    public static ServiceSpec WithRoutes(ServiceSpec spec, IEnumerable<HttpRoute> routes)
    {
        var labels = spec.Labels.Remove(GatewayOptions.Domains.Label).Remove(GatewayOptions.Redirects.Label);
        foreach (var group in routes.GroupBy(route => route.RedirectTo.Length > 0))
            labels = labels.Add(
                group.Key ? GatewayOptions.Redirects.Label : GatewayOptions.Domains.Label,
                string.Join(',', group.Select(ItemOf)));
        return RouteOverrides.WithItems(spec with { Labels = labels }, RouteOptions.Overrides.Of(spec));

        static string ItemOf(HttpRoute route) => route switch
        {
            { RedirectTo.Length: > 0 } => $"{route.Host}={route.RedirectTo}",
            { Port: > 0 } => $"{GatewayOptions.NameOf(route)}={route.Port}",
            _ => GatewayOptions.NameOf(route),
        };
    }

    /// <summary>Adds the earlier certificates that still exist, because restored hosts may need them.</summary>
    public static ServiceSpec WithCertificatesOf(StateSnapshot state, ServiceSpec spec, ServiceSpec earlier)
    {
        var option = GatewayOptions.Certificates;
        var names = option.Of(spec)
            .Union(option.Of(earlier).Where(name => state.In(spec.Namespace).SecretNamed(name) is not null)).ToList();
        return names.Count == option.Of(spec).Length ? spec : WithOption(spec, option, string.Join(',', names));
    }

    /// <summary>The labels that the spec needs only for its domains.</summary>
    public static ImmutableSortedDictionary<string, string> OfDomains(ServiceSpec spec)
    {
        // The service mesh shares some options with the gateway, so a service with a mesh port still needs those.
        if (HttpOptions.Ports.IsSet(spec))
            return StringMap.Empty.AddRange(
                spec.Labels.Where(label => GatewayOptions.All.Any(option => option.Label == label.Key)));
        return StringMap.Empty.AddRange(spec.Labels.Where(label => GatewayRules.DependsOnProxy(label.Key)));
    }
}
