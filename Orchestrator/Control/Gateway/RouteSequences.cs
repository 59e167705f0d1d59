namespace Orchestrator.Control.Gateway;

/// <summary>Makes writes conflict that could together leave a route unprotected. Preconditions on the services that a
/// check has read would miss a service that is created meanwhile. Pure.</summary>
public static class RouteSequences
{
    /// <summary>Hosts share a fixed number of rows, so that none ever needs to be removed.</summary>
    private const int Rows = 32;

    /// <returns>the changes to commit together with the services</returns>
    public static IEnumerable<Change> Advance(StateSnapshot state, IEnumerable<Service> written)
    {
        var stored = state.All(StoredKinds.RouteSequences);
        return written.Where(service => UnprotectedRoutes.MayBeOpenedBy(state, service))
            .SelectMany(service => GatewayOptions.Domains.Of(service.Spec)).SelectMany(route => RowsOf(route.Host))
            .Distinct().Select(row => $"{row}").Select(id => stored.TryGetValue(id, out var sequence)
                ? Change.Update(sequence)
                : Change.Create(new RouteSequence { Id = id }));
    }

    /// <summary>The rules of a wildcard cover hosts of any row.</summary>
    private static IEnumerable<int> RowsOf(string host) =>
        DomainName.IsWildcard(host) ? Enumerable.Range(0, Rows) : [(int)(StableHash.Of(host) % Rows)];
}
