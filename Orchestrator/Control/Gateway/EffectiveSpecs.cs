namespace Orchestrator.Control.Gateway;

/// <summary>Adjusts a service's newest spec for the changes that the gateway cannot apply yet. Pure.</summary>
public static class EffectiveSpecs
{
    public static ServiceSpec Of(StateSnapshot state, Service service) =>
        WithKeptRules(state, service, RouteCutovers.EffectiveSpec(state, service));

    internal static ServiceSpec WithKeptRules(StateSnapshot state, Service service, ServiceSpec spec)
    {
        if (!GatewayOptions.Domains.IsSet(spec))
            return spec;
        if (service.Revision > 1)
            spec = AbandonedUpdates.KeepRules(state, service, spec);
        // If a deployment replaces an auth server, the old server stays in use until the new server listens.
        return AuthCutovers.SpecToKeep(state, service) is { } deployed
            ? AccessRules.KeepAuthServers(spec, deployed)
            : spec;
    }
}
