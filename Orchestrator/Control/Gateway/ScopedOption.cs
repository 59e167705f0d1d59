namespace Orchestrator.Control.Gateway;

/// <summary>A gateway option in one scope, such as the allow-list of <c>example.com/admin</c>. The option's label sets
/// the value for the whole service. A <see cref="RouteOverride"/> sets it for a host, a path prefix or both.</summary>
/// <param name="Host">empty for all hosts</param>
/// <param name="Path">empty for all paths</param>
internal sealed record ScopedOption(string Host, string Path, ServiceOption Option)
{
    /// <summary>The value in effect, which may be inherited from a wider scope; null if there is none.</summary>
    public string? ValueIn(ServiceSpec spec) =>
        RouteOverrides.LabelsAt(spec, Host, Path).GetValueOrDefault(Option.Label);

    public string[] ItemsIn(ServiceSpec spec) =>
        ValueIn(spec) is { } text ? OptionTypes.SplitItems(text, allowsCommas: false) : [];

    public bool HasOverrideIn(ServiceSpec spec) => RouteOptions.Overrides.Of(spec).Any(IsSetBy);

    /// <summary>Sets the value for this host or path, unless it is in effect already. Null removes it.</summary>
    public ServiceSpec Override(ServiceSpec spec, string? value)
    {
        if (value == ValueIn(spec))
            return spec;
        var singleLine = new RouteOverride(Host, Path, Option, value?.Replace('\n', ','));
        return RouteOverrides.WithItems(spec, RouteOptions.Overrides.Of(spec).RemoveAll(IsSetBy).Add(singleLine));
    }

    /// <summary>The option in each combination of the overrides' hosts and paths. Wider scopes come first, so the first
    /// one is the whole service.</summary>
    public static List<ScopedOption> InScopesOf(List<RouteOverride> overrides, ServiceOption option) =>
    [
        .. from path in overrides.Select(item => item.Path).Prepend("").Distinct().OrderBy(path => path.Length)
           from host in overrides.Select(item => item.Host).Prepend("").Distinct()
           select new ScopedOption(host, path, option),
    ];

    /// <summary>Replaces an option's label and overrides, so that it has the given value in each scope.</summary>
    /// <param name="scopes">the result of <see cref="InScopesOf"/></param>
    /// <returns>the same instance if no value changes</returns>
    public static ServiceSpec SetAll(ServiceSpec spec, List<ScopedOption> scopes, Func<ScopedOption, string?> valueOf)
    {
        if (scopes.TrueForAll(scope => valueOf(scope) == scope.ValueIn(spec)))
            return spec;
        var option = scopes[0].Option;
        // An override such as no-basic-auth stays even if it removes nothing, because it states that a route is public.
        var kept = RouteOptions.Overrides.Of(spec).Where(item =>
            item.Option != option || (item.Text is null && valueOf(new(item.Host, item.Path, option)) is null));
        spec = RouteOverrides.WithItems(RouteLabels.WithOption(spec, option, valueOf(scopes[0])), kept);
        foreach (var scope in scopes.Skip(1))
            spec = scope.Override(spec, valueOf(scope));
        return spec;
    }

    private bool IsSetBy(RouteOverride item) => item.Host == Host && item.Path == Path && item.Option == Option;
}
