using Orchestrator.Control.Store;
using Orchestrator.Core.Names;

namespace Orchestrator.Control.ServiceNames;

/// <summary>Finds the services that a service name leads to. Pure.</summary>
internal static class ServiceNameBackends
{
    /// <summary>The listed services that exist and are on the name's network.</summary>
    public static IEnumerable<Service> Of(StateSnapshot state, ServiceNameRecord name)
    {
        var own = state.In(name.Namespace);
        return name.Spec.Services.Select(SlotTargets.ServiceOf).Distinct(StringComparer.OrdinalIgnoreCase)
            .Select(own.ServiceNamed).OfType<Service>()
            .Where(service => own.NetworksOf(service.Spec).Any(network => network.Id == name.Spec.Network));
    }
}
