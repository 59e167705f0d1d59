using Orchestrator.Core.Names;

namespace Orchestrator.NodeAgent.Networks;

/// <summary>Finds the endpoints of a <see cref="RoutedName"/>: a DNS name that selects tasks, like a Kubernetes
/// Service. Each of its selectors names a whole service (<c>db</c>) or one slot of it (<c>db.2</c>). Pure.</summary>
internal sealed class NameBackends(NetworkView view)
{
    private readonly ILookup<string, RoutedService> _services = view.Services.Values.ToLookup(
        service => Namespaces.Qualify(service.Namespace, service.Name), StringComparer.OrdinalIgnoreCase);

    private readonly ILookup<ServiceId, RoutedTask> _tasks = view.Tasks.Values.ToLookup(task => task.Service);

    /// <summary>Skips the selectors of one slot, because the service mesh routes to whole services.</summary>
    public IEnumerable<RoutedService> ServicesOf(RoutedName dnsName) => dnsName.Spec.Services
        .Where(selector => !SlotTargets.HasSlot(selector)).SelectMany(selector => Find(dnsName, selector));

    /// <summary>The selected tasks that have an address on the DNS name's network, ready or not.</summary>
    public IEnumerable<NameBackend> TasksOf(RoutedName dnsName) =>
        from selectors in dnsName.Spec.Services.GroupBy(SlotTargets.ServiceOf, StringComparer.OrdinalIgnoreCase)
        from service in Find(dnsName, selectors.Key)
        from task in _tasks[service.Id]
        where selectors.Any(selector => !SlotTargets.HasSlot(selector) || SlotTargets.Includes(selector, task.Name))
        from address in task.Addresses
        where address.Network == dnsName.Spec.Network
        select new NameBackend( // a desired task is one that is not terminating
            service, task, address, task.IsReady || (dnsName.Spec.PublishNotReady && task.IsDesired));

    /// <summary>The DNS name's ports that the HTTP service mesh proxies to this service.</summary>
    public static IEnumerable<MappedPort> MeshPortsOf(RoutedName dnsName, RoutedService service)
    {
        var mesh = service.Http?.MeshPorts ?? [];
        return dnsName.Spec.Ports.IsEmpty
            ? mesh.Select(port => new MappedPort { Port = port, TargetPort = port })
            : dnsName.Spec.Ports.Where(port => port.Protocol == PortProtocol.Tcp && mesh.Contains(port.TargetPort));
    }

    private IEnumerable<RoutedService> Find(RoutedName dnsName, string serviceName) =>
        _services[Namespaces.Qualify(dnsName.Namespace, serviceName)]
            .Where(service => service.Endpoints.Any(endpoint => endpoint.Network == dnsName.Spec.Network));
}

/// <param name="IsReady">the task may get new connections: it is ready, or it is not terminating and the name
/// publishes unready tasks</param>
internal sealed record NameBackend(RoutedService Service, RoutedTask Task, NetworkAddress Address, bool IsReady);
