using Orchestrator.Core.Options;

namespace Orchestrator.Control.Store;

/// <summary>Entries in the store's index ("claims") for services whose routes depend on other objects.</summary>
public static class RouteClaims
{
    public const string OnForwardAuth = "route-auth/";

    /// <summary>Services with <see cref="Service.FormerRoutes"/>.</summary>
    public const string OnFormerRoutes = "route-former/";

    /// <summary>Services whose earlier access rules may still apply.</summary>
    public const string OnEarlierRules = "route-earlier/";

    public static IEnumerable<string> Of(Service service)
    {
        if (service.FormerRoutes is not null)
            yield return OnFormerRoutes + service.Key;
        if (service.FormerRoutes is not null || (service.UpdateStatus is { IsInProgress: true } or { IsPaused: true }
            && GatewayOptions.Domains.IsSet(service.Spec)))
            yield return OnEarlierRules + service.Key;
    }

    public static string OnConfig(string ns, string name) => $"route-config/{ns}/{name.ToLowerInvariant()}/";

    public static IEnumerable<Service> Owners(StateSnapshot state, string prefix) =>
        state.Claims.StartingWith(prefix).Select(claim => state.Unscoped.Services[claim.Value]);
}
