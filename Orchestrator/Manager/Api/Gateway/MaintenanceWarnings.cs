using Orchestrator.Control.Gateway;
using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Api.Gateway;

/// <summary>Warns how an update that replaces the whole service spec affects its maintenance pages. A page's scope is
/// one route (host and path), or empty for the whole service. Pure.</summary>
internal static class MaintenanceWarnings
{
    public static IEnumerable<string> Of(Service old, Service? next)
    {
        if (next is null)
            yield break;
        var name = next.Spec.Name;
        foreach (var scope in MaintenancePages.ScopesOf(old.Spec).Except(MaintenancePages.ScopesOf(next.Spec)))
            yield return $"{name} no longer shows its maintenance page{(scope.Length > 0 ? $" for {scope}" : "")}";
        foreach (var scope in next.ManualMaintenance.Intersect(old.ManualMaintenance))
        {
            var flag = scope.Length == 0
                ? $"{RouteOptions.MaintenancePage.Flag} ''"
                : $"{RouteOptions.Overrides.Flag}-rm '{scope} maintenance-page'";
            yield return $"{name} keeps the maintenance page that was set by hand. To end it: swarmnet service update "
                + $"{flag} {name}{Namespaces.Flag(next.Namespace)}";
        }
    }

    /// <summary>A manual page belongs to its service, so it ends for a route that a deployment moves.</summary>
    public static IEnumerable<string> OfMovedRoutes(Service next, StateSnapshot before) =>
        from route in GatewayOptions.Domains.Of(next.Spec)
        let old = RouteIndex.Of(before).OwnerOf(route.Host, route.Path)
        where old is { ManualMaintenance.IsEmpty: false } && old.Id != next.Id
        where ShowsPage(old.Spec, route) && !ShowsPage(next.Spec, route)
        select $"{GatewayOptions.NameOf(route)} moves to {next.Spec.Name}, which ends the maintenance page of "
            + $"{old.Spec.Name}. To keep it, set {RouteOptions.MaintenancePage.Flag} on {next.Spec.Name}";

    private static bool ShowsPage(ServiceSpec spec, HttpRoute route) =>
        RouteOverrides.LabelsAt(spec, route.Host, route.Path).ContainsKey(RouteOptions.MaintenancePage.Label);
}
