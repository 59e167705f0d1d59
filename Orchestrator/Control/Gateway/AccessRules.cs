using Orchestrator.Core.Options;

namespace Orchestrator.Control.Gateway;

/// <summary>Merges the authentication and client allow-lists of two specs, per host and path (scope). Pure.</summary>
internal static class AccessRules
{
    private static readonly ServiceOption[] Rules =
        [GatewayOptions.AllowedClients, GatewayOptions.BasicAuth, RouteOptions.ForwardAuth];

    private static readonly ServiceOption[] ForwardAuthOptions = [RouteOptions.AuthHeaders, RouteOptions.SignIn];

    /// <summary>Adds the rules that were removed since the earlier spec. A changed rule keeps its new value.</summary>
    public static ServiceSpec KeepRemoved(ServiceSpec spec, ServiceSpec earlier) =>
        Merge(spec, earlier, prefersEarlier: false);

    /// <summary>Restores the rules that were removed or changed since the earlier spec. An added rule stays.</summary>
    public static ServiceSpec Restore(ServiceSpec spec, ServiceSpec earlier) =>
        Merge(spec, earlier, prefersEarlier: true);

    private static ServiceSpec Merge(ServiceSpec spec, ServiceSpec earlier, bool prefersEarlier)
    {
        if (!GatewayOptions.Domains.IsSet(spec) || !GatewayOptions.Domains.IsSet(earlier))
            return spec;
        foreach (var option in Rules)
        {
            var merged = MergeOption(spec, earlier, option, prefersEarlier);
            if (option == RouteOptions.ForwardAuth && !ReferenceEquals(merged, spec)) // its settings come with it
                merged = ForwardAuthOptions.Aggregate(
                    merged, (next, other) => MergeOption(next, earlier, other, prefersEarlier));
            spec = merged;
        }
        return spec;
    }

    private static ServiceSpec MergeOption(
        ServiceSpec spec, ServiceSpec earlier, ServiceOption option, bool prefersEarlier)
    {
        var scoped = RouteOptions.Scoped.Of(spec);
        var items = scoped.Concat(RouteOptions.Scoped.Of(earlier)).Where(item => item.Option == option).ToList();
        // The value for each host and path, widest first. The first (any host, any path) becomes the plain label.
        var desired = (
            from path in items.Select(item => item.Path).Prepend("").Distinct().OrderBy(path => path.Length)
            from host in items.Select(item => item.Host).Prepend("").Distinct()
            let old = TextAt(earlier, host, path)
            let current = TextAt(spec, host, path)
            select (Host: host, Path: path, Text: prefersEarlier ? old ?? current : current ?? old)).ToList();
        if (desired.TrueForAll(scope => scope.Text == TextAt(spec, scope.Host, scope.Path)))
            return spec;
        var labels = spec.Labels.Remove(option.Label);
        var merged = ScopedOptions.WithItems(
            spec with { Labels = desired[0].Text is { } text ? labels.Add(option.Label, text) : labels },
            scoped.Where(item => item.Option != option));
        // A narrower scope needs an item only if it would inherit another value.
        foreach (var (host, path, value) in desired.Skip(1))
            if (value != TextAt(merged, host, path))
                merged = ScopedOptions.WithItems(
                    merged, RouteOptions.Scoped.Of(merged).Add(new(host, path, option, value?.Replace('\n', ','))));
        return merged;

        string? TextAt(ServiceSpec source, string host, string path) =>
            ScopedOptions.LabelsAt(source, host, path).GetValueOrDefault(option.Label);
    }
}
