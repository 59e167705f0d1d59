using Orchestrator.Core.Names;

namespace Orchestrator.NodeAgent.Networks;

/// <summary>Finds the backends (endpoints) of a service name, which is like a Kubernetes Service. Pure.</summary>
internal sealed class NameBackends(NetworkView view)
{
    private readonly ILookup<string, RoutedService> _services = view.Services.Values.ToLookup(
        service => Namespaces.Qualify(service.Namespace, service.Name), StringComparer.OrdinalIgnoreCase);

    private readonly ILookup<ServiceId, RoutedTask> _tasks = view.Tasks.Values.ToLookup(task => task.Service);

    /// <summary>Skips entries for a single replica, such as <c>db.2</c>: the mesh routes to whole services.</summary>
    public IEnumerable<RoutedService> ServicesOf(RoutedName name) =>
        name.Spec.Services.Where(entry => !SlotTargets.HasSlot(entry)).SelectMany(entry => Find(name, entry));

    /// <summary>The tasks that the name selects and that have an address on its network, ready or not.</summary>
    public IEnumerable<NameBackend> TasksOf(RoutedName name) =>
        from entries in name.Spec.Services.GroupBy(SlotTargets.ServiceOf, StringComparer.OrdinalIgnoreCase)
        from service in Find(name, entries.Key)
        from task in _tasks[service.Id]
        where entries.Any(entry => !SlotTargets.HasSlot(entry) || SlotTargets.Includes(entry, task.Name))
        from address in task.Addresses
        where address.Network == name.Spec.Network
        select new NameBackend(service, task, address, task.IsReady || (name.Spec.PublishNotReady && task.IsDesired));

    /// <summary>The name's ports that the HTTP service mesh proxies to this service.</summary>
    public static IEnumerable<MappedPort> MeshPortsOf(RoutedName name, RoutedService service)
    {
        var mesh = service.Http?.MeshPorts ?? [];
        return name.Spec.Ports.IsEmpty
            ? mesh.Select(port => new MappedPort { Port = port, TargetPort = port })
            : name.Spec.Ports.Where(port => port.Protocol == PortProtocol.Tcp && mesh.Contains(port.TargetPort));
    }

    private IEnumerable<RoutedService> Find(RoutedName name, string listed) =>
        _services[Namespaces.Qualify(name.Namespace, listed)]
            .Where(service => service.Endpoints.Any(endpoint => endpoint.Network == name.Spec.Network));
}

/// <param name="IsPublished">the task may receive new connections</param>
internal sealed record NameBackend(RoutedService Service, RoutedTask Task, NetworkAddress Address, bool IsPublished);
