using Orchestrator.Core.Options;

namespace Orchestrator.Control.Store;

/// <summary>Key prefixes in the store's secondary index. Each prefix lists services by their ingress routes.</summary>
public static class RouteIndexKeys
{
    /// <summary>Services that use an authentication service (forward auth).</summary>
    public const string OnForwardAuth = "route-auth/";

    /// <summary>Services that still serve a route that has left their spec, until its new service is ready.</summary>
    public const string OnFormerRoutes = "route-former/";

    /// <summary>Services that take over a route, or hand one over.</summary>
    public const string OnCutovers = "route-takeover/";

    /// <summary>Services whose earlier revisions may still get requests, so the old access rules still apply.</summary>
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
