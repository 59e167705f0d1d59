using System.Text.Json.Nodes;
using Orchestrator.Client.Commands.Stacks;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Commands.Kubernetes;

/// <summary>Rows of <c>get services</c>: the Kubernetes Services (<see cref="ServiceNameDto"/>), then the swarmnet
/// services that are not from a manifest. The backends of a Service are services or single replicas. Pure.</summary>
internal static class KubeServiceRows
{
    public static IEnumerable<KubeRow> Of(
        IReadOnlyList<ServiceNameDto> kubeServices, IReadOnlyList<ServiceDto> services)
    {
        var native = services.Where(service => StackNames.OriginOf(service.Spec.Labels) is null);
        return kubeServices.Select(kubeService => OfKubeService(kubeService, services))
            .UnionBy(native.Where(service => service.JobStatus is null).Select(OfNativeService), row => row.Name);
    }

    private static KubeRow OfKubeService(ServiceNameDto kubeService, IReadOnlyList<ServiceDto> services)
    {
        var spec = ServiceNameRules.WithDefaults(kubeService.Spec);
        // Node ports are the backends' ingress ports. A port with a name like swarmnet.slot=2 leads only to that
        // replica. It counts only for a Service of that replica, and then takes precedence.
        var published = (
            from backend in spec.Headless ? [] : spec.Services!
            join service in services on SlotTargets.ServiceOf(backend) equals service.Spec.Name
            from port in service.Endpoint.Ports ?? []
            where port.PublishMode != "host" && SlotTargets.PortIncludes(port.Name, backend)
            orderby SlotTargets.IsSlotPort(port.Name) descending
            select port).ToList();
        var ports = spec.Ports!.Select(port =>
            new KubePort(port.Port, port.TargetPort, port.Protocol!, NodePortOf(port.TargetPort, port.Protocol)));
        var shown = new KubeName(KubeKind.Service, KubeWorkload.ShownName(spec.Name, spec.Labels));
        var row = new KubeRow(shown, kubeService.Id, kubeService.CreatedAt)
        {
            Alias = KubeWorkload.AliasOf(spec.Labels),
            Labels = spec.Labels,
            WideCells = [("WORKLOADS", KubeRow.List(spec.Services!))],
        };
        var address = spec.Headless ? "None" : kubeService.Addresses.ElementAtOrDefault(0);
        return WithPorts(row, address, [.. ports], spec.ExternalName);

        uint NodePortOf(uint target, string? protocol) =>
            published.Find(port => port.TargetPort == target && port.Protocol == protocol)?.PublishedPort ?? 0;
    }

    /// <summary>A service that is not from a manifest has its own DNS name and address.</summary>
    private static KubeRow OfNativeService(ServiceDto service)
    {
        var row = new KubeRow(new KubeName(KubeKind.Service, service.Spec.Name ?? ""), service.Id, service.CreatedAt)
        {
            Labels = service.Spec.Labels, WideCells = [("WORKLOADS", service.Spec.Name ?? "")],
        };
        var ports = (service.Endpoint.Ports ?? []).Select(
            port => new KubePort(port.TargetPort, port.TargetPort, port.Protocol ?? "tcp", port.PublishedPort));
        return WithPorts(row, service.Endpoint.VirtualIps is [.., var last] ? last.Addr : "None", [.. ports], null);
    }

    private static KubeRow WithPorts(KubeRow row, string? address, KubePort[] ports, string? externalName)
    {
        address = address?.Split('/')[0];
        var typeByPorts = ports.Any(port => port.NodePort > 0) ? "NodePort" : "ClusterIP";
        var type = externalName is null ? typeByPorts : "ExternalName";
        return row with
        {
            Cells =
            [
                ("TYPE", type), ("CLUSTER-IP", address ?? KubeRow.None),
                ("EXTERNAL-IP", externalName ?? (type == "NodePort" ? "<nodes>" : KubeRow.None)),
                ("PORT(S)", KubeRow.List(ports.Select(port => $"{port.Port}" // such as 80:30080/TCP
                    + (port.NodePort > 0 ? $":{port.NodePort}" : "")
                    + $"/{port.Protocol.ToUpperInvariant()}"))),
            ],
            Spec = new()
            {
                ["type"] = type,
                ["clusterIP"] = address,
                ["externalName"] = externalName,
                ["ports"] = new JsonArray([.. ports.Select(port => new JsonObject
                {
                    ["port"] = port.Port, ["targetPort"] = port.Target, ["protocol"] = port.Protocol.ToUpperInvariant(),
                    ["nodePort"] = port.NodePort > 0 ? port.NodePort : null,
                })]),
            },
        };
    }

    /// <param name="NodePort">0 if the port is not published</param>
    private readonly record struct KubePort(uint Port, uint Target, string Protocol, uint NodePort);
}
