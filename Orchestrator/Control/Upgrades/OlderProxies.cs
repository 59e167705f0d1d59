using Orchestrator.Control.Gateway;

namespace Orchestrator.Control.Upgrades;

/// <summary>A proxy of the previous release ignores <see cref="HttpService.Revisions"/>. It sends every route to every
/// task, with one set of options for all of them. Pure.</summary>
public static class OlderProxies
{
    private static readonly ServiceOption[] OptionsOfTasks =
        [GatewayOptions.StripPrefix, GatewayOptions.Headers, RouteOptions.RequestHeaders];

    /// <summary>Such a proxy skips a task without an inferred port, even if it has a target for the route.</summary>
    /// <param name="own">the task's own spec, which has no route without a port</param>
    public static int InferredPortOf(ServiceSpec union, ServiceSpec own) => TargetPorts.HasRouteWithoutPort(union)
        ? GatewayOptions.Domains.Of(own).Select(route => route.Port).FirstOrDefault()
        : 0;

    /// <summary>The port and TLS setting of each route for which the union's would be wrong for a task.</summary>
    /// <param name="inferredPort">the task's <see cref="RoutedTask.HttpPort"/></param>
    public static ImmutableArray<RouteTarget> TargetsOf(ServiceSpec union, ServiceSpec own, int inferredPort)
    {
        var ownRoutes = GatewayOptions.Domains.Of(own);
        var hasOnePort = ownRoutes.DistinctBy(route => route.Port).Count() == 1;
        return
        [
            .. from route in ownRoutes.IsEmpty ? [] : GatewayOptions.Domains.Of(union)
               let ownRoute = RouteCoverage.Find(ownRoutes, route)
                   ?? (hasOnePort ? ownRoutes[0] : RevisionRouting.Adopt(route, union, own))
               let target = TargetOf(own, ownRoute) with { Host = route.Host, Path = route.Path }
               where target.Port > 0 && target != TargetOf(union, route)
               select target,
        ];

        RouteTarget TargetOf(ServiceSpec spec, HttpRoute route) => new()
        {
            Host = route.Host,
            Path = route.Path,
            Port = route.Port > 0 ? route.Port : inferredPort,
            UsesTls = RouteOptions.BackendTls.Read(RouteOverrides.LabelsAt(spec, route.Host, route.Path)),
        };
    }

    /// <summary>Adds the access rules that only old revisions have, also to the routes that they lack.</summary>
    /// <param name="onlyServing">the old tasks' spec while no new task serves; otherwise null</param>
    internal static ServiceSpec WithOptionsForAll(
        ServiceSpec union, ServiceSpec newest, IEnumerable<ServiceSpec> revisions, ServiceSpec? onlyServing)
    {
        foreach (var revision in revisions)
            union = AccessRules.KeepRemoved(union, RenamedRoutes.ExtendRules(revision, newest));
        if (onlyServing is null || !GatewayOptions.Domains.IsSet(onlyServing))
            return union;
        return RouteLabels.WithOptionsOf(onlyServing, union, OptionsOfTasks);
    }
}
