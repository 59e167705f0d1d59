using Orchestrator.Core.Options;

namespace Orchestrator.Client.Kubernetes.Translation;

/// <summary>Resolves the auth-url annotation of an Ingress, the server that approves each request, to a service.
/// For example, <c>https://$host/oauth2/auth</c> becomes <c>http://proxy:4180/oauth2/auth</c>.</summary>
/// <param name="routesByHost">all Ingress routes of the namespace</param>
internal sealed class IngressAuthUrls(string ns, ILookup<string, IngressRoute> routesByHost)
{
    /// <returns>null if the route has no auth-url, or an unusable one, which is reported</returns>
    public string? Resolve(IngressRoute route)
    {
        if (route.AuthUrl.Text is not { } url)
            return null;
        var address = AuthAddress.Parse(BackendUrlOf(url, route) ?? "").Value;
        if (address is null)
            route.AuthUrl.Error("must lead to a Service, and the site would be open without it: use "
                + "http://NAME.NAMESPACE.svc.cluster.local:PORT/PATH, or a route of an Ingress in this namespace");
        return address?.Url;
    }

    private string? BackendUrlOf(string url, IngressRoute route)
    {
        // SCHEME://NAME:PORT/PATH. Uri cannot parse it, because the name may be an nginx variable.
        if (url.Split('/', 4) is not [var scheme, "", var authority, .. var rest])
            return null;
        var (name, path) = (authority.Split(':')[0], $"/{rest.FirstOrDefault()}");
        var host = name is "$host" or "$http_host" ? route.Host : name;
        if (routesByHost.Contains(host))
            return UrlBehindIngress(host, path, route);
        var isLocalService = !name.Contains('.');
        return isLocalService ? $"{scheme}//{name}.{ns}.svc{authority[name.Length..]}{path}" : url;
    }

    private string? UrlBehindIngress(string host, string path, IngressRoute guarded)
    {
        var auth = routesByHost[host].Where(route => RouteOverrides.IsUnder(path.Split('?')[0], route.Path))
            .MaxBy(route => route.Path.Length);
        // An application must not be its own auth server: if it returns 200 for every path, it approves every request.
        // It is recognized by its backend, or as the route for the whole host, whose name has no path.
        if (auth is null || auth.Name == guarded.Host || (auth.Backend, auth.Port) == (guarded.Backend, guarded.Port))
            return null;
        if (auth.StripsPrefix)
            path = $"/{path[auth.Path.Length..].TrimStart('/')}";
        var scheme = RouteOptions.BackendTls.Read(auth.Options.Labels) ? "https" : "http";
        return $"{scheme}://{auth.Backend.ServiceName}:{auth.Port}{path}";
    }
}
