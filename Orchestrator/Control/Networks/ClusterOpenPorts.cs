using System.Net;
using Orchestrator.Control.Gateway;
using Orchestrator.Control.Scheduling;

namespace Orchestrator.Control.Networks;

/// <summary>The cluster's setting <c>open-ports</c>: published ports that bypass the input rules of every node. An
/// upgrade sets it to the ports in use. Pure.</summary>
public static class ClusterOpenPorts
{
    public static PortSet Of(StateSnapshot state) => PortSet.Parse(TextOf(state.Cluster?.Spec)) ?? PortSet.Empty;

    /// <inheritdoc cref="NetworkUpdate.OpenPorts"/>
    public static string ForNodes(StateSnapshot state) => TextOf(state.Cluster?.Spec);

    public static string? ProblemOf(ClusterSpec spec) => PortSet.Parse(TextOf(spec)) is null
        ? $"label {LabelNames.OpenPorts}: must be a list of ports, such as 80,9000-9010/udp"
        : null;

    /// <summary>The ports on which any node accepts outside clients for a service or a domain.</summary>
    public static PortSet InUse(StateSnapshot state)
    {
        state = state.AllNamespaces;
        return PortSet.UnionOf(
            from service in state.Services.Values
            let ofTasks = state.TasksOf(service.Id).Values.Where(TaskTable.OccupiesNode).Select(OfTask)
            from ports in ofTasks.Concat([OfMesh(service), OfHostMode(service), OfGateway(state, service)])
            select ports);
    }

    public static PortSet OfMesh(Service service) => PortSet.UnionOf(service.IngressPorts.Select(PortSet.Of));

    /// <summary>The host-mode ports whose numbers the spec states, if its constraints admit the node.</summary>
    public static PortSet OfHostModeOn(Service service, Node node) =>
        (service.Spec.Template.Placement?.Constraints ?? [])
            .All(text => ParsedConstraints.Parse(text)?.Matches(node) == true) ? OfHostMode(service) : PortSet.Empty;

    /// <summary>The host-mode ports that the task has bound, also those that its node chose.</summary>
    public static PortSet OfTask(ServiceTask task) => PublicHostPorts(task.Status.Ports);

    /// <summary>With TLS, the HTTP port serves redirects and the CA's challenges.</summary>
    public static PortSet OfGateway(StateSnapshot state, Service service)
    {
        var (routes, gateway) = (HttpServices.RoutesOf(state, service), GatewayPorts.PlacementOf(state));
        return PortSet.UnionOf(
            from route in routes
            from port in new[] { gateway.HttpPort, gateway.PortOf(isHttps: route.Tls != CertificateSource.None) }
            select PortSet.Of(PortProtocol.Tcp, port, port));
    }

    private static PortSet OfHostMode(Service service) => PublicHostPorts(service.Spec.Endpoint?.Ports ?? []);

    private static PortSet PublicHostPorts(ImmutableArray<PortConfig> ports) => PortSet.UnionOf(
        from port in ports
        where port.Mode == PublishMode.Host
        where !(IPAddress.TryParse(port.HostIp, out var address) && IPAddress.IsLoopback(address))
        select PortSet.Of(port));

    private static string TextOf(ClusterSpec? spec) => spec?.Labels.GetValueOrDefault(LabelNames.OpenPorts) ?? "";
}
