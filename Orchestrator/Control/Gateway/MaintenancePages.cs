namespace Orchestrator.Control.Gateway;

/// <summary>The gateway can show a maintenance page instead of a service. A page's scope is one host and path, or empty
/// for the whole service. A page that a user set manually survives stack deployments and rollbacks. Pure.</summary>
public static class MaintenancePages
{
    private const string WholeService = "";

    public static IEnumerable<string> ScopesOf(ServiceSpec spec) => RouteOptions.Overrides.Of(spec).Where(IsPage)
        .Select(item => item.Route).Concat(RouteOptions.MaintenancePage.IsSet(spec) ? [WholeService] : []);

    /// <summary>The scopes whose page counts as manual after an update: it was so before, or a user adds it.</summary>
    /// <param name="isManual">false if a deployment or a rollback makes the update</param>
    public static ImmutableArray<string> ManualAfter(Service old, ServiceSpec next, bool isManual) =>
    [
        .. ScopesOf(next).Where(scope =>
            old.ManualMaintenance.Contains(scope) || (isManual && !ScopesOf(old.Spec).Contains(scope))),
    ];

    /// <summary>Copies the service's manual pages to a new spec, unless it has a page for the same scope.</summary>
    public static ServiceSpec KeepManual(Service? old, ServiceSpec spec)
    {
        if (old is not { ManualMaintenance.IsEmpty: false } || !GatewayOptions.Domains.IsSet(spec))
            return spec;
        var option = RouteOptions.MaintenancePage;
        if (old.ManualMaintenance.Contains(WholeService) && !option.IsSet(spec) && option.IsSet(old.Spec))
            spec = RouteLabels.WithOption(spec, option, option.TextIn(old.Spec));
        var overrides = RouteOptions.Overrides.Of(spec);
        var missing = RouteOptions.Overrides.Of(old.Spec).Where(item => IsPageIn(old.ManualMaintenance, item)
            && !overrides.Any(other => other.Option == option && other.Route == item.Route)).ToList();
        return missing.Count == 0 ? spec : RouteOverrides.WithItems(spec, [.. overrides, .. missing]);
    }

    /// <summary>An earlier spec with the service's manual pages, and without the pages that have ended since.</summary>
    public static ServiceSpec ForRollback(Service service, ServiceSpec earlier) =>
        KeepManual(service, WithoutPages(earlier, [.. ScopesOf(earlier).Except(ScopesOf(service.Spec))]));

    public static ServiceSpec WithoutManual(Service service) => WithoutPages(service.Spec, service.ManualMaintenance);

    private static ServiceSpec WithoutPages(ServiceSpec spec, ImmutableArray<string> scopes)
    {
        if (scopes.IsEmpty)
            return spec;
        if (scopes.Contains(WholeService))
            spec = RouteLabels.WithOption(spec, RouteOptions.MaintenancePage, null);
        return RouteOverrides.WithItems(spec, RouteOptions.Overrides.Of(spec).Where(item => !IsPageIn(scopes, item)));
    }

    private static bool IsPage(RouteOverride item) =>
        item.Option == RouteOptions.MaintenancePage && item.Text is not null;

    private static bool IsPageIn(ImmutableArray<string> scopes, RouteOverride item) =>
        IsPage(item) && scopes.Contains(item.Route);
}
