using Orchestrator.Control.ServiceNames;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.ServiceNames;

/// <summary>Converts a Kubernetes Service to and from its DTO. Pure.</summary>
/// <remarks>The API calls it a "service name", or "name", because "service" means a Swarm service. Its selectors
/// (<c>Services</c>) choose the backends: <c>db</c> for all tasks of that service, <c>db.2</c> for one.</remarks>
internal static class ServiceNameMapper
{
    public static ServiceNameSpec FromDto(StateSnapshot state, ServiceNameSpecDto request)
    {
        if (ServiceNameRules.ProblemOf(request) is { } problem)
            throw ApiException.Bad(problem);
        var spec = ServiceNameRules.WithDefaults(request);
        var labels = Wire.Strings(spec.Labels);
        TextChecks.Labels("Labels", labels);
        var network = Lookups.Network(state, spec.Network!);
        if (network.Spec.Ingress || network.Subnet.Length == 0)
            throw ApiException.Bad(
                $"Network: tasks do not resolve names on {network.Spec.Name}: use an overlay network of your own");
        return new ServiceNameSpec
        {
            Name = spec.Name!,
            DnsName = spec.DnsName!,
            Labels = labels,
            Network = network.Id,
            Services = Wire.Strings(spec.Services),
            Ports = Wire.List(spec.Ports, port => new MappedPort
            {
                Name = port.Name ?? "",
                Protocol = ApiEnums.ProtocolOf(port.Protocol, "Ports"),
                Port = (int)port.Port,
                TargetPort = (int)port.TargetPort,
            }),
            Headless = spec.Headless,
            PublishNotReady = spec.PublishNotReady,
            BySource = spec.BySource, // sessionAffinity: ClientIP
            ExternalName = spec.ExternalName ?? "",
        };
    }

    public static ServiceNameDto ToDto(StateSnapshot state, ServiceNameRecord kubeService)
    {
        var spec = kubeService.Spec;
        var network = state.Network(spec.Network)?.Spec;
        var backends = ServiceNameBackends.Of(state, kubeService).ToArray();
        return new ServiceNameDto
        {
            Id = kubeService.Id,
            Version = new ObjectVersionDto { Index = kubeService.Meta.Version },
            CreatedAt = kubeService.Meta.CreatedAt,
            UpdatedAt = kubeService.Meta.UpdatedAt,
            Namespace = Namespaces.FromStored(kubeService.Namespace),
            Spec = SpecOf(state, kubeService),
            FullName = ClusterDomain.FullName(spec.DnsName, kubeService.Namespace),
            Addresses = kubeService.Address switch
            {
                null => [],
                { } address when network is { Ipv6: true } => [address.Address, address.Address6],
                { } address => [address.Address],
            },
            ReadyTasks = backends.Sum(service => state.TasksOf(service.Id).Values.Count(IsReadyEndpoint)),
            Warnings = [.. Warnings(state, spec, backends)],
        };

        bool IsReadyEndpoint(ServiceTask task) => task.Status.IsServing && task.IsDesiredToRun()
            && spec.Services.Any(selector => SlotTargets.Includes(selector, state.NameOf(task)));
    }

    public static ServiceNameSpecDto SpecOf(StateSnapshot state, ServiceNameRecord kubeService) =>
        ToDto(kubeService.Spec, state.Network(kubeService.Spec.Network)?.Spec.Name ?? kubeService.Spec.Network.Value);

    public static ServiceNameSpecDto ToDto(ServiceNameSpec spec, string network) => new()
    {
        Name = spec.Name,
        DnsName = spec.DnsName,
        Labels = spec.Labels,
        Network = network,
        Services = spec.Services,
        Ports = [.. spec.Ports.Select(port => new ServiceNamePortDto
        {
            Name = Wire.OrNull(port.Name),
            Protocol = Wire.Name(port.Protocol),
            Port = (uint)port.Port,
            TargetPort = (uint)port.TargetPort,
        })],
        Headless = spec.Headless,
        PublishNotReady = spec.PublishNotReady,
        BySource = spec.BySource,
        ExternalName = Wire.OrNull(spec.ExternalName),
    };

    private static IEnumerable<string> Warnings(StateSnapshot state, ServiceNameSpec spec, Service[] backends)
    {
        foreach (var listed in spec.Services.Select(SlotTargets.ServiceOf).Distinct())
            if (state.ServiceNamed(listed) is not { } service) // looks up the selected Swarm service
                yield return $"there is no service {listed}; it gets traffic once it exists";
            else if (backends.All(backend => backend.Id != service.Id))
                yield return $"service {listed} gets no traffic, because it is not on the name's network";
        if (state.Nodes.Values.FirstOrDefault(node => node is { IsDown: false, IsOutdated: true }) is { } outdated)
            yield return $"the containers on node {outdated.Description.Hostname} may not resolve the name, because "
                + $"the node {outdated.OutdatedReason}";
        if (spec is { Services.IsEmpty: true, ExternalName.Length: 0 }) // no selector, and so no endpoints
            yield return "it lists no service, so it leads to no task";
        if (spec.Headless && spec.Ports.Any(port => port.Port != port.TargetPort))
            yield return "a headless name does not translate ports: clients must connect to the target port";
    }
}
