using Orchestrator.Core.Model;

namespace Orchestrator.Core.Options;

/// <summary>Combines a service's gateway options with their overrides for one host or path prefix. Pure.</summary>
public static class RouteOverrides
{
    private const int MaxScopes = 200;

    /// <summary>The hosts and paths that each need a <see cref="RouteScope"/>. An empty one means all.</summary>
    public static IEnumerable<(string Host, string Path)> ScopesOf(ServiceSpec spec)
    {
        var pathsByHost = RouteOptions.Overrides.Of(spec).ToLookup(item => item.Host, item => item.Path);
        var hosts = pathsByHost.Select(paths => paths.Key).Prepend("").Distinct();
        var pathsOfEveryHost = pathsByHost[""].Prepend("");
        return hosts.SelectMany(host => pathsOfEveryHost.Union(pathsByHost[host]).Select(path => (host, path)));
    }

    /// <summary>The labels in effect. The longest path wins; for equal paths, an override with a host wins.</summary>
    public static ImmutableSortedDictionary<string, string> LabelsAt(ServiceSpec spec, string host, string path) =>
        RouteOptions.Overrides.Of(spec)
            .Where(item => item.AppliesTo(host, path))
            .OrderBy(item => item.Path.Length).ThenBy(item => item.Host.Length)
            .ThenBy(item => item.Text is not null) // a route's no-header comes before the headers that it sets itself
            .Aggregate(spec.Labels, Apply);

    /// <summary>The prefix itself, and the paths below it that have options of their own.</summary>
    public static IEnumerable<string> PathsUnder(ServiceSpec spec, string prefix) => RouteOptions.Overrides.Of(spec)
        .Select(item => item.Path).Where(path => IsUnder(path, prefix)).Prepend(prefix).Distinct();

    /// <summary>Whether the prefix consists of the path's first whole segments.</summary>
    public static bool IsUnder(ReadOnlySpan<char> path, string prefix) =>
        path.StartsWith(prefix, StringComparison.Ordinal) && path[prefix.Length..] is [] or ['/', ..];

    /// <returns>the first error, or null</returns>
    public static string? Problem(ServiceSpec spec)
    {
        var domains = GatewayOptions.Domains.Of(spec);
        if (domains.IsEmpty)
            return null;
        foreach (var item in RouteOptions.Overrides.Of(spec))
            if (!IsServed(item, domains))
                return $"--domain-option: no domain of the service receives requests for {item.Route}: correct the "
                    + $"host or path, or remove the option (--domain-option-rm '{item.Key}')";
        if (ScopesOf(spec).Skip(MaxScopes).Any())
            return $"--domain-option: at most {MaxScopes} combinations of a host and a path may have options";
        foreach (var option in (ServiceOption[])[RouteOptions.AuthHeaders, RouteOptions.SignIn])
            if (!GatewayOptions.AuthAddressesOf(spec.Labels).Any() && option.IsSet(spec))
                return $"{option.Flag} requires --domain-forward-auth: add it, or remove the option "
                    + $"(--label-rm {option.Label})";
        return null;
    }

    /// <summary>Whether any of the domains receives requests to which the override applies.</summary>
    public static bool IsServed(RouteOverride item, ImmutableArray<HttpRoute> domains) =>
        domains.Any(route => Overlaps(item, route));

    /// <summary>Replaces the spec's overrides, and omits those that apply to none of its domains.</summary>
    public static ServiceSpec WithItems(ServiceSpec spec, IEnumerable<RouteOverride> items)
    {
        var domains = GatewayOptions.Domains.Of(spec);
        var served = items.Where(item => IsServed(item, domains)).ToList();
        if (served.SequenceEqual(RouteOptions.Overrides.Of(spec)))
            return spec;
        var label = RouteOptions.Overrides.Label;
        return spec with
        {
            Labels = served.Count == 0
                ? spec.Labels.Remove(label)
                : spec.Labels.SetItem(label, string.Join('\n', served)),
        };
    }

    /// <summary>Whether the option is in effect for any path of the host.</summary>
    internal static bool IsSetOn(ServiceSpec spec, string host, ServiceOption option) =>
        RouteOptions.Overrides.Of(spec).Where(item => item.Option == option).Select(item => item.Path).Prepend("")
            .Any(path => LabelsAt(spec, host, path).ContainsKey(option.Label));

    /// <summary>The service's own value, which may be the default, and then those for single routes.</summary>
    public static IEnumerable<T> ValuesOf<T>(IReadOnlyDictionary<string, string> labels, ServiceOption<T> option)
    {
        yield return option.Read(labels);
        foreach (var item in RouteOptions.Overrides.Read(labels))
            if (item.Option == option && item.Text is not null)
                yield return Parse(option, item.Text);
    }

    /// <summary>Replaces every valid value of the option.</summary>
    internal static ImmutableSortedDictionary<string, string> Rewrite<T>(
        ImmutableSortedDictionary<string, string> labels, ServiceOption<T> option, Func<T, string> rewrite)
    {
        if (labels.TryGetValue(option.Label, out var text) && option.Validate(text) is null)
            labels = labels.SetItem(option.Label, rewrite(option.Read(labels)));
        var items = RouteOptions.Overrides.Read(labels);
        var changed = items.Select(item => item.Option == option && item.Text is not null
            ? item with { Text = rewrite(Parse(option, item.Text)) }
            : item).ToList();
        return changed.SequenceEqual(items)
            ? labels
            : labels.SetItem(RouteOptions.Overrides.Label, string.Join('\n', changed));
    }

    private static ImmutableSortedDictionary<string, string> Apply(
        ImmutableSortedDictionary<string, string> labels, RouteOverride item)
    {
        var (_, _, option, text) = item;
        if (text is null)
            return labels.Remove(option.Label);
        if (!item.SetsHeader || !labels.TryGetValue(option.Label, out var inherited))
            return labels.SetItem(option.Label, text);
        // The header replaces only the inherited one of the same name.
        var headers = OptionTypes.SplitItems(inherited, allowsCommas: true).Prepend(text);
        return labels.SetItem(option.Label, string.Join('\n', headers.DistinctBy(option.Type.ItemKey!)));
    }

    private static bool Overlaps(RouteOverride item, HttpRoute route) =>
        (item.Host.Length == 0 || item.Host == route.Host)
        && (IsUnder(item.Path, route.Path) || IsUnder(route.Path, item.Path));

    private static T Parse<T>(ServiceOption<T> option, string text) => ((OptionType<T>)option.Type).Parse(text).Value;
}
