using Orchestrator.Core.Options;

namespace Orchestrator.NodeAgent.Gateway.Proxy.Matching;

/// <summary>
/// The scopes of one service on one host. A scope is a path prefix with its own rules, such as authentication. A task's
/// server may parse a path differently than the proxy does, and all paths reach the same tasks. To prevent a bypass, a
/// request must pass the checks of every scope that its path could be in.
/// </summary>
/// <param name="scopes">one of them has an empty path</param>
internal sealed class ScopeTable(IEnumerable<(string Path, RouteRules Rules)> scopes)
{
    private readonly Scope[] _longestFirst =
    [
        .. scopes.OrderByDescending(scope => scope.Path.Length)
            .Select(scope => new Scope(scope.Path, PathVariants.SegmentsOf(scope.Path), scope.Rules)),
    ];

    /// <returns>null if the path has a dot segment, or if no single scope performs all the necessary checks</returns>
    public RouteRules? Find(string target)
    {
        // With one scope the path does not matter, unless a forward-auth server applies path rules of its own.
        if (_longestFirst is [{ Rules: { ForwardAuth: null } only }])
            return only;
        var path = RequestPath.PathOf(target);
        if (PathVariants.Of(path) is not { } variants)
            return null;

        // Collect the scopes that the path could be in. The normalized path's is preferred, as it selected the route.
        List<RouteRules> possible = [LongestMatch(RequestPath.Normalize(target)), LongestMatch(path)];
        foreach (var scope in _longestFirst)
            if (!RouteOverrides.IsUnder(path, scope.Path) && variants.MayStartWith(scope.Segments))
                possible.Add(scope.Rules);
        return possible.Find(rules => possible.TrueForAll(rules.Includes));
    }

    private RouteRules LongestMatch(ReadOnlySpan<char> path)
    {
        var index = 0;
        while (!RouteOverrides.IsUnder(path, _longestFirst[index].Path))
            index++;
        return _longestFirst[index].Rules;
    }

    private sealed record Scope(string Path, string[] Segments, RouteRules Rules);
}
