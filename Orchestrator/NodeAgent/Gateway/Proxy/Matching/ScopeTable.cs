using Orchestrator.Core.Options;

namespace Orchestrator.NodeAgent.Gateway.Proxy.Matching;

/// <summary>
/// The scopes (rules for a path prefix) of one service on one host. All paths lead to the same tasks, and servers parse
/// paths differently. A request must therefore pass the checks of every scope that a task could consider it to be in.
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

        // The scopes that the path may be in. The first is preferred: the route was matched by the normalized path too.
        List<RouteRules> possible = [LongestMatch(RequestPath.Normalize(target)), LongestMatch(path)];
        foreach (var scope in _longestFirst)
            if (!ScopedOptions.IsUnder(path, scope.Path) && variants.MayStartWith(scope.Segments))
                possible.Add(scope.Rules);
        return possible.Find(rules => possible.TrueForAll(rules.Includes));
    }

    private RouteRules LongestMatch(ReadOnlySpan<char> path)
    {
        var index = 0;
        while (!ScopedOptions.IsUnder(path, _longestFirst[index].Path))
            index++;
        return _longestFirst[index].Rules;
    }

    private sealed record Scope(string Path, string[] Segments, RouteRules Rules);
}
