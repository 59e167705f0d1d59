namespace Orchestrator.Control.ServiceNames;

/// <summary>Finds the backends of a service name: a DNS name for some services, like a Kubernetes Service.</summary>
public static class ServiceNameBackends
{
    public static IEnumerable<Service> Of(StateSnapshot state, ServiceNameRecord name)
    {
        var scoped = state.In(name.Namespace);
        return name.Spec.Services.Select(SlotTargets.ServiceOf).Distinct(StringComparer.OrdinalIgnoreCase)
            .Select(scoped.ServiceNamed).OfType<Service>()
            .Where(service => scoped.NetworksOf(service.Spec).Any(network => network.Id == name.Spec.Network));
    }
}
