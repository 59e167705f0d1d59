using Orchestrator.Control.Store;
using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Api.Services.Specs;

/// <summary>Warns about changes to who may reach a service, which a rollback can also make.</summary>
internal static class ExposureWarnings
{
    /// <param name="state">the view of the spec's namespace, before the spec is stored</param>
    public static IEnumerable<string> Of(ServiceSpec spec, StateSnapshot state)
    {
        foreach (var warning in NetworkPolicyChecks.Warnings(spec, state))
            yield return warning;
        if (!GatewayOptions.Domains.IsSet(spec) || state.ServiceNamed(spec.Name)?.Spec is not { } stored)
            yield break;
        if (GatewayOptions.AllowedClients.IsSet(stored) && !GatewayOptions.AllowedClients.IsSet(spec))
            yield return $"{spec.Name} no longer has --domain-allow-ip: its domains accept every client address";
        if (GatewayOptions.BasicAuth.IsSet(stored) && !GatewayOptions.BasicAuth.IsSet(spec))
            yield return $"{spec.Name} no longer has --domain-basic-auth: its domains require no login";
    }
}
