using Orchestrator.Core.Options;

namespace Orchestrator.Control.Gateway;

/// <summary>The gateway can show a maintenance page instead of a service. A page's scope is one host and path, or empty
/// for the whole service. A page that a user set manually survives stack deployments and rollbacks. Pure.</summary>
public static class MaintenancePages
{
    public static IEnumerable<string> ScopesOf(ServiceSpec spec) => RouteOptions.Overrides.Of(spec).Where(IsPage)
        .Select(item => item.Route).Concat(RouteOptions.MaintenancePage.IsSet(spec) ? [""] : []);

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
        if (old.ManualMaintenance.Contains("") && !option.IsSet(spec) && option.TextIn(old.Spec) is { } page)
            spec = spec with { Labels = spec.Labels.SetItem(option.Label, page) };
        var overrides = RouteOptions.Overrides.Of(spec);
        var missing = RouteOptions.Overrides.Of(old.Spec).Where(item => IsManual(old, item)
            && !overrides.Any(other => other.Option == option && other.Route == item.Route)).ToList();
        return missing.Count == 0 ? spec : RouteOverrides.WithItems(spec, [.. overrides, .. missing]);
    }

    /// <summary>An earlier spec with the service's manual pages, and without the pages that have ended since.</summary>
    public static ServiceSpec ForRollback(Service service, ServiceSpec earlier)
    {
        var ended = ScopesOf(earlier).Except(ScopesOf(service.Spec));
        return KeepManual(service, WithoutManual(service with { Spec = earlier, ManualMaintenance = [.. ended] }));
    }

    public static ServiceSpec WithoutManual(Service service)
    {
        var spec = service.Spec;
        if (service.ManualMaintenance.IsEmpty)
            return spec;
        if (service.ManualMaintenance.Contains(""))
            spec = spec with { Labels = spec.Labels.Remove(RouteOptions.MaintenancePage.Label) };
        return RouteOverrides.WithItems(spec, RouteOptions.Overrides.Of(spec).Where(item => !IsManual(service, item)));
    }

    private static bool IsPage(RouteOverride item) =>
        item.Option == RouteOptions.MaintenancePage && item.Text is not null;

    private static bool IsManual(Service service, RouteOverride item) =>
        IsPage(item) && service.ManualMaintenance.Contains(item.Route);
}
