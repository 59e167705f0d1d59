using Microsoft.AspNetCore.Http;

namespace Orchestrator.NodeAgent.Gateway.Proxy.Authentication;

/// <summary>Removes headers that a client could spoof, even on public paths or behind a trusted proxy.</summary>
internal sealed class ReservedHeaders
{
    /// <summary>Some frameworks prefer these to the request's own path.</summary>
    private static readonly string[] PathOverrides = ["X-Original-URL", "X-Original-URI", "X-Rewrite-URL"];

    /// <summary>The identity headers of Authelia, Authentik and oauth2-proxy.</summary>
    private static readonly string[] IdentityPrefixes =
    [
        "Remote-", "X-Authentik-", "X-Auth-Request-", "X-Forwarded-User", "X-Forwarded-Email", "X-Forwarded-Groups",
        "X-Forwarded-Preferred-Username", "X-Forwarded-Access-Token",
    ];

    private readonly HashSet<string> _names = new(StringComparer.OrdinalIgnoreCase);
    private readonly string[] _prefixes = [];

    public ReservedHeaders(ImmutableArray<RouteScope> scopes)
    {
        if (scopes.Length > 1)
            _names.UnionWith(PathOverrides);
        if (scopes.Any(scope => scope.Policy.BasicAuth is not null))
            _names.Add("X-Forwarded-User");
        foreach (var auth in scopes.Select(scope => scope.Policy.ForwardAuth).OfType<ForwardAuth>())
        {
            _names.UnionWith(auth.Headers.Select(Normalize).Concat(PathOverrides));
            _prefixes = IdentityPrefixes;
        }

        // The authentication service needs these. They are replaced after its approval.
        _names.ExceptWith(["Authorization", "Proxy-Authorization", "Cookie", "Host"]);
    }

    /// <summary>CGI-style servers treat underscores as hyphens, and PHP also dots.</summary>
    public static string Normalize(string name) => name.Replace('_', '-').Replace('.', '-');

    public void RemoveFrom(IHeaderDictionary headers)
    {
        if (_names.Count > 0)
            foreach (var name in headers.Keys.Where(name => IsReserved(Normalize(name))).ToList())
                headers.Remove(name);
    }

    private bool IsReserved(string name) =>
        _names.Contains(name) || _prefixes.Any(prefix => name.StartsWith(prefix, StringComparison.OrdinalIgnoreCase));
}
