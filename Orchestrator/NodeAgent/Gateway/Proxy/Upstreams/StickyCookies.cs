using System.Globalization;
using Microsoft.Extensions.Primitives;

namespace Orchestrator.NodeAgent.Gateway.Proxy.Upstreams;

/// <summary>The session affinity cookie. Its value is a hash of the task, which reveals no address.</summary>
internal static class StickyCookies
{
    private const int MaxPaths = 10; // a proxy in front may accept only 4 KiB of response headers

    /// <returns>the <see cref="Backend.Hash"/> in the request's cookie, or null</returns>
    public static ulong? Read(Exchange exchange)
    {
        if (exchange.Route?.Policy.StickyCookie is not { Length: > 0 } name)
            return null;
        var cookies = exchange.Http.Request.Headers.Cookie.ToString().AsSpan();
        foreach (var range in cookies.Split(';'))
        {
            var cookie = cookies[range].Trim();
            if (cookie.StartsWith(name) && cookie[name.Length..] is ['=', .. var value]
                && ulong.TryParse(value, NumberStyles.HexNumber, CultureInfo.InvariantCulture, out var hash))
                return hash;
        }
        return null;
    }

    public static void Update(Exchange exchange, Backend backend)
    {
        if (exchange.Route is not { Policy.StickyCookie: { Length: > 0 } name } route)
            return;

        // The cookie is kept while its task exists, so the session returns to that task when it recovers.
        if (Read(exchange) is { } hash && (hash == backend.Hash || exchange.Upstream!.Pool.Contains(hash)))
            return;
        // Path=/ could overwrite the cookie of another service on this host, so each route gets its own.
        var paths = route.Siblings.Where(other => other.Host == route.Spec.Host).Prepend(route.Spec)
            .Select(other => other.Path.Length > 0 ? other.Path : "/").Distinct().Take(MaxPaths);
        var (headers, secure) = (exchange.Http.Response.Headers, exchange.IsHttps ? "; Secure" : "");
        foreach (var path in paths)
            headers.SetCookie = StringValues.Concat(
                headers.SetCookie, $"{name}={backend.Hash:x16}; Path={path}; HttpOnly; SameSite=Lax{secure}");
    }
}
