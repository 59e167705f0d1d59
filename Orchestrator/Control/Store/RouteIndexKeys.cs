namespace Orchestrator.Control.Store;

/// <summary>Key prefixes in the store's secondary index. <c>OnX</c> is the prefix of the index on X. In a cutover, an
/// ingress route moves between two services: it is a former route of one, and a pending route of the other.</summary>
public static class RouteIndexKeys
{
    public const string OnForwardAuth = "route-auth/";

    /// <summary>The old service of each cutover, which serves the route until the new service is ready.</summary>
    public const string OnFormerRoutes = "route-former/";

    /// <summary>Both services of each cutover.</summary>
    public const string OnCutovers = "route-takeover/";

    /// <summary>Services whose earlier revisions' access rules still apply, during a cutover or an update.</summary>
    public const string OnEarlierRules = "route-earlier/";

    public static IEnumerable<string> Of(Service service)
    {
        if (service.FormerRoutes is not null || !service.PendingRoutes.IsEmpty)
            yield return OnCutovers + service.Key;
        if (service.FormerRoutes is not null)
            yield return OnFormerRoutes + service.Key;
        if (service.FormerRoutes is not null || (service.UpdateStatus is { IsInProgress: true } or { IsPaused: true }
            && GatewayOptions.Domains.IsSet(service.Spec)))
            yield return OnEarlierRules + service.Key;
    }

    /// <summary>Services whose routes take an error page or a maintenance page from this config.</summary>
    public static string OnConfig(string ns, string name) => $"route-config/{ns}/{name.ToLowerInvariant()}/";

    public static IEnumerable<Service> ServicesWithPrefix(StateSnapshot state, string prefix) =>
        state.IndexEntries.StartingWith(prefix).Select(entry => state.AllNamespaces.Services[entry.Value]);
}
