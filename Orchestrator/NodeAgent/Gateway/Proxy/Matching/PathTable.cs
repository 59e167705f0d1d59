namespace Orchestrator.NodeAgent.Gateway.Proxy.Matching;

/// <summary>The routes of one host. The longest prefix of whole segments wins.</summary>
internal sealed class PathTable
{
    private readonly Dictionary<string, GatewayRoute>? _byPrefix;
    private readonly int _longest;

    public PathTable(IEnumerable<GatewayRoute> routes)
    {
        foreach (var route in routes)
        {
            UsesAcme |= route.Spec.Tls == CertificateSource.Acme;
            _longest = Math.Max(_longest, route.Spec.Path.Length);
            if (route.Spec.Path.Length == 0)
                Root ??= route;
            else
                (_byPrefix ??= new(StringComparer.Ordinal)).TryAdd(route.Spec.Path, route);
        }
    }

    public bool UsesAcme { get; }

    public bool HasPrefixes => _byPrefix is not null;

    /// <summary>The route for all paths.</summary>
    public GatewayRoute? Root { get; }

    /// <param name="path">see <see cref="RequestPath.Normalize"/></param>
    public GatewayRoute? Find(ReadOnlySpan<char> path)
    {
        if (_byPrefix is null)
            return Root;
        var lookup = _byPrefix.GetAlternateLookup<ReadOnlySpan<char>>();
        if (path.Length > _longest)
            path = Parent(path[..(_longest + 1)]);
        for (; !path.IsEmpty; path = Parent(path))
            if (lookup.TryGetValue(path, out var route))
                return route;
        return Root;

        static ReadOnlySpan<char> Parent(ReadOnlySpan<char> path) => path[..path.LastIndexOf('/')];
    }
}
