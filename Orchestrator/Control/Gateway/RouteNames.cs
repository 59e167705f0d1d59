namespace Orchestrator.Control.Gateway;

/// <summary>An HTTP route's name is its host and path prefix, such as <c>example.com/api</c>. Its owner is the service
/// whose stored spec has the route. Pure.</summary>
public static class RouteNames
{
    public static IEnumerable<string> Of(ServiceSpec spec) =>
        GatewayOptions.RoutesOf(spec).Select(GatewayOptions.NameOf);

    public static string HostOf(string name) => name.Split('/', 2)[0];

    public static string PathOf(string name) => name[HostOf(name).Length..];

    public static Service? OwnerOf(StateSnapshot state, string name) =>
        RouteIndex.Of(state).OwnerOf(HostOf(name), PathOf(name));

    /// <summary>The names of the routes that would take a path away from the route that it lies under.</summary>
    public static IEnumerable<string> Longer(HttpRoute route, string path) =>
        Matching(route with { Path = path }).TakeWhile(name => name != GatewayOptions.NameOf(route));

    /// <summary>The route's own name, and then those of the broader routes that would get its requests without it. For
    /// www.a.com/api, these are www.a.com, *.a.com/api and *.a.com, in the gateway's order.</summary>
    public static IEnumerable<string> Matching(HttpRoute route)
    {
        List<string> hosts = [route.Host];
        if (!DomainName.IsWildcard(route.Host) && route.Host.Split('.', 2) is [_, var parent])
            hosts.Add($"*.{parent}");
        foreach (var host in hosts)
        {
            for (var path = route.Path; path.Length > 0; path = path[..path.LastIndexOf('/')])
                yield return host + path;
            yield return host;
        }
    }
}
