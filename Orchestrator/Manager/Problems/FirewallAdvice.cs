using Orchestrator.Control.Gateway;
using Orchestrator.Control.Networks;
using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Problems;

/// <summary>Compares published ports and domains with the firewalls that the nodes report. Pure.</summary>
/// <remarks>A closed port may be intended, so it is advice and not a problem.</remarks>
internal static class FirewallAdvice
{
    private const string Check = "firewall";
    private const string Consequence = "the firewall drops the connections of outside clients";
    private const int MaxFindings = 50;

    /// <summary>For the response to a request that has written the service, or to its dry run.</summary>
    public static IEnumerable<string> Warnings(StateSnapshot state, ServiceId id) =>
        from closure in state.Service(id) is { } service ? ClosuresOf(state, service, service.Spec.Name) : []
        select $"{closure.Summary}. To admit outside clients, run there as root: "
            + string.Join(" && ", closure.Commands);

    public static IEnumerable<Finding> Findings(StateSnapshot state) => state.Services.Values
        .SelectMany(service => ClosuresOf(state, service, service.UniqueName!))
        .DistinctBy(closure => closure.Summary).Take(MaxFindings)
        .Select(closure => new Finding(Severity.Warn, Check, closure.Summary, Consequence,
            string.Join('\n', closure.Commands.Prepend("to admit them, run there as root:"))));

    /// <summary>A worker knows its ports, but not all of their services.</summary>
    public static IEnumerable<Finding> OfWorker(NetworkDiagnostics host)
    {
        if (Describe(host.InputFilters, host.FilteredPorts) is { } closed)
            yield return new(Severity.Warn, Check, $"this node's firewall closes the published {closed}", Consequence,
                string.Join('\n', CommandsFor(host.InputFilters, host.FilteredPorts)
                    .Prepend("to admit them, run as root on this node:")));
    }

    /// <summary>The cluster's open ports are a door only where a node has a firewall.</summary>
    public static IEnumerable<Problem> Problems(StateSnapshot state)
    {
        var open = ClusterOpenPorts.Of(state);
        Node[] nodes = open.IsEmpty ? [] : [.. state.Nodes.Values.Where(node => !FiltersOf(node).IsEmpty)];
        if (nodes.Length == 0)
            yield break;
        var rules =
            from node in nodes
            let commands = string.Join('\n', CommandsFor(FiltersOf(node), open))
            where commands.Length > 0
            group node by commands into same
            select $"for the ports that must stay open, run as root on {Names(same)}:\n{same.Key}\nthen ";
        var finding = new Finding(Severity.Warn, Check,
            $"the firewall of {Names(nodes)} does not apply to {PortsText(open)}",
            "the cluster's setting open-ports, which an upgrade fills with the ports in use, admits every client",
            $"{string.Concat(rules)}run swarmnet update --open-ports none");
        yield return new Problem(ProblemKind.Firewall, "open-ports", finding) { MayBeTransient = false };
    }

    private static IEnumerable<Closure> ClosuresOf(StateSnapshot state, Service service, string name)
    {
        var everywhere = ClusterOpenPorts.OfMesh(service);
        var ofGateway = ClusterOpenPorts.OfGateway(state, service);
        if (service.Spec.Endpoint is not { Ports.IsEmpty: false } && ofGateway.IsEmpty)
            return [];
        var bound = state.TasksOf(service.Id).Values.Where(TaskTable.OccupiesNode)
            .ToLookup(task => task.NodeId, ClusterOpenPorts.OfTask);
        var gateway = GatewayPorts.PlacementOf(state);
        var domains = RouteProblems.Names([.. GatewayOptions.RoutesOf(service.Spec).Select(to => to.Host).Distinct()]);
        return
        [
            .. Closures(state, $"service {name}", node => PortSet.UnionOf(
                [everywhere, ClusterOpenPorts.OfHostModeOn(service, node), .. bound[node.Id]])),
            .. Closures(state, domains, node => gateway.Includes(node) ? ofGateway : PortSet.Empty),
        ];
    }

    /// <returns>one for each group of nodes that need the same commands</returns>
    private static IEnumerable<Closure> Closures(StateSnapshot state, string owner, Func<Node, PortSet> portsOn)
    {
        var open = ClusterOpenPorts.Of(state);
        return
            from node in state.Nodes.Values
            where !node.IsDown && !FiltersOf(node).IsEmpty
            let ports = portsOn(node).Except(open)
            let closed = Describe(FiltersOf(node), ports)
            where closed is not null
            group node by (Closed: closed, Commands: string.Join('\n', CommandsFor(FiltersOf(node), ports))) into same
            select new Closure(
                $"the firewall of {Names(same)} closes {same.Key.Closed} of {owner}", same.Key.Commands.Split('\n'));
    }

    /// <returns>such as "port 80/tcp"; null if the filters close none of the ports</returns>
    private static string? Describe(ImmutableArray<InputFilter> filters, PortSet ports)
    {
        InputFilter[] closing = [.. filters.Where(filter => !filter.ClosedAmong(ports).IsEmpty)];
        return closing.Length == 0
            ? null
            : PortsText(PortSet.UnionOf(closing.Select(filter => filter.ClosedAmong(ports))))
                + (closing.All(filter => filter.IsIpv6) ? " (IPv6)" : "");
    }

    private static IEnumerable<string> CommandsFor(ImmutableArray<InputFilter> filters, PortSet ports) =>
        filters.SelectMany(filter => filter.CommandsToOpen(filter.ClosedAmong(ports))).Distinct();

    private static ImmutableArray<InputFilter> FiltersOf(Node node) => node.Description.Networking?.InputFilters ?? [];

    private static string PortsText(PortSet ports) =>
        ports.Spans.ToArray() is [var only] && only.First == only.Last
            ? $"port {only}"
            : $"ports {string.Join(", ", ports.Spans)}";

    private static string Names(IEnumerable<Node> nodes) =>
        string.Join(", ", nodes.Select(node => node.Description.Hostname).Order(StringComparer.Ordinal));

    private sealed record Closure(string Summary, string[] Commands);
}
