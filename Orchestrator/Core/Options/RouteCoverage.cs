using Orchestrator.Core.Model;

namespace Orchestrator.Core.Options;

/// <summary>Relates a route of a service to the routes of one of its revisions. Pure.</summary>
public static class RouteCoverage
{
    /// <summary>The revision's route that matches the requests of a route, in the gateway's order. For example,
    /// a.com matches those of a.com/api.</summary>
    /// <returns>null if the revision would not have forwarded those requests to its tasks</returns>
    public static HttpRoute? Find(IReadOnlyCollection<HttpRoute> ofRevision, HttpRoute route)
    {
        var match = LongestOn(route.Host);
        if (match is null && route.Host.Split('.', 2) is [_, var parent])
            match = LongestOn($"*.{parent}");
        if (match is null && ofRevision.All(own => own.Host != route.Host))
            match = LongestOn(DomainName.Any);
        return match is { RedirectTo.Length: 0 } ? match : null;

        HttpRoute? LongestOn(string host) => ofRevision
            .Where(own => own.Host == host && RouteOverrides.IsUnder(route.Path, own.Path))
            .MaxBy(own => own.Path.Length);
    }
}
