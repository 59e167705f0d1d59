namespace Orchestrator.Control.Store;

/// <summary>Finds the services whose domains use a config or forward authentication.</summary>
internal static class RouteClaims
{
    public const string OnForwardAuth = "route-auth/";

    public static string OnConfig(string space, string name) => $"route-config/{space}/{name.ToLowerInvariant()}/";

    public static IEnumerable<Service> Owners(StateSnapshot state, string prefix) =>
        state.Claims.StartingWith(prefix).Select(claim => state.Unscoped.Services[claim.Value]);
}
