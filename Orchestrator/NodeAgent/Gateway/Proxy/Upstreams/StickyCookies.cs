using System.Globalization;
using Microsoft.Extensions.Primitives;

namespace Orchestrator.NodeAgent.Gateway.Proxy.Upstreams;

/// <summary>The session affinity cookie. Its value is a hash of the task, which reveals no address.</summary>
internal static class StickyCookies
{
    /// <returns>the <see cref="Backend.Hash"/> in the request's cookie, or null</returns>
    public static ulong? Read(Exchange exchange)
    {
        if (exchange.Route?.Policy.StickyCookie is not { Length: > 0 } name)
            return null;
        var cookies = exchange.Http.Request.Headers.Cookie.ToString().AsSpan();
        foreach (var range in cookies.Split(';'))
            if (cookies[range].Trim() is var cookie && cookie.StartsWith(name) && cookie[name.Length..] is ['=', ..]
                && ulong.TryParse(
                    cookie[(name.Length + 1)..], NumberStyles.HexNumber, CultureInfo.InvariantCulture, out var hash))
                return hash;
        return null;
    }

    public static void Update(Exchange exchange, Backend backend)
    {
        if (exchange.Route is not { Policy.StickyCookie: { Length: > 0 } name } route)
            return;

        // The cookie is kept while its task exists, so the session returns to that task when it recovers.
        if (Read(exchange) is { } hash && (hash == backend.Hash || exchange.Upstream!.Pool.Contains(hash)))
            return;
        var path = route.Spec.Path.Length > 0 ? route.Spec.Path : "/";
        var headers = exchange.Http.Response.Headers;
        headers.SetCookie = StringValues.Concat(
            headers.SetCookie,
            $"{name}={backend.Hash:x16}; Path={path}; HttpOnly; SameSite=Lax{(exchange.IsHttps ? "; Secure" : "")}");
    }
}
