using System.Net;
using Orchestrator.Core.Names;
using Orchestrator.NodeAgent.Gateway;
using Orchestrator.NodeAgent.Networks.Firewall;

namespace Orchestrator.NodeAgent.Networks.Routing;

/// <summary>Adds the nftables chains that send the clients of published ports to tasks by DNAT. Each kind of chain has
/// a verdict map: "pub" for the ports of the routing mesh and the gateway, "here" for host-mode ports, and "former" for
/// the addresses of local tasks that no longer serve.</summary>
internal sealed class PortChains(RouterState state, NetworkView view)
{
    internal void AddAll(ILookup<ServiceId, RoutedTask> ready, ImmutableArray<LocalPort> hostPorts)
    {
        foreach (var service in view.Services.Values)
            foreach (var port in service.Ports.Where(port => port.Published > 0))
                AddRoutingMeshPort(service, port, ready[service.Id]);
        foreach (var port in ProxyRules.GatewayPorts(view))
            AddGatewayPort(port);
        foreach (var addresses in ServiceByFormerAddress().GroupBy(pair => pair.Value, pair => pair.Key))
            if (view.Services.GetValueOrDefault(addresses.Key.Value) is { } service && CanRedirect(service))
                AddRedirects(addresses, ready[addresses.Key].Where(task => task.Node == view.Self));
        foreach (var port in hostPorts)
            AddHostPort(port);
    }

    private void AddRoutingMeshPort(RoutedService service, PortConfig port, IEnumerable<RoutedTask> ready)
    {
        var protocol = ProtocolName.Of(port.Protocol);
        var chain = $"pub_{protocol}_{port.Published}";
        var rules =
            from task in ready
            let targetPort = TargetPortOf(task, port)
            where targetPort > 0
            from address in IngressIpsOf(task)
            group $"{address} . {targetPort}" by address.Version() into targets
            orderby targets.Key
            select PortDnat([.. targets], targets.Key, protocol, service.BySource, chain);
        state.Chains[chain] = string.Join('\n', rules);
        state.AddGoto("pub", $"{protocol} . {port.Published}", chain);
    }

    /// <summary>Skips a port that a service publishes: a duplicate map key would fail the whole ruleset.</summary>
    private void AddGatewayPort(uint port)
    {
        var chain = $"pub_tcp_{port}";
        if (state.Chains.TryAdd(chain, ProxyRules.GatewayRules(port, view)))
            state.AddGoto("pub", $"tcp . {port}", chain);
    }

    /// <summary>The addresses of this node's removed and unready tasks, unless another task has reused them.</summary>
    private Dictionary<IPAddress, ServiceId> ServiceByFormerAddress()
    {
        var former = new Dictionary<IPAddress, ServiceId>();
        foreach (var task in view.RemovedTasks)
            foreach (var address in IngressIpsOf(task))
                former[address] = task.Service;
        foreach (var task in view.Tasks.Values)
            foreach (var address in IngressIpsOf(task))
                if (task.Node == view.Self && !task.IsReady)
                    former[address] = task.Service;
                else
                    former.Remove(address);
        return former;
    }

    /// <summary>A port that targets one specific replica must not be redirected to another task.</summary>
    private static bool CanRedirect(RoutedService service) =>
        service.Ports.Any(port => port.Published > 0) && !service.Ports.Any(port => SlotTargets.IsSlotPort(port.Name));

    /// <summary>Other nodes may still send clients to a removed or unready task: redirect to a ready one.</summary>
    private void AddRedirects(IGrouping<ServiceId, IPAddress> formerAddresses, IEnumerable<RoutedTask> ready)
    {
        foreach (var targets in ready.SelectMany(IngressIpsOf).GroupBy(address => address.Version()))
        {
            var chain = $"former_{formerAddresses.Key}_{targets.Key}";
            var to = Balancing.RoundRobin([.. targets.Select(target => $"{target}")], seed: $"{view.Self} {chain}");
            state.Chains[chain] = Balancing.Dnat("", targets.First().NftKeyword(), to);
            foreach (var address in formerAddresses.Where(address => address.Version() == targets.Key))
                state.AddGoto($"former{targets.Key}", $"{address}", chain);
        }
    }

    /// <summary>Sends a host-mode port, which the host forwards to the router, on to the local task.</summary>
    private void AddHostPort(LocalPort port)
    {
        var protocol = ProtocolName.Of(port.Key.Protocol);
        foreach (var (routerIp, taskIp) in port.Mappings())
        {
            var chain = $"here_{protocol}_{port.Key.Number}_{routerIp}".Replace(':', '-');
            var version = routerIp.Version();
            state.Chains[chain] = PortDnat([$"{taskIp} . {port.Target}"], version, protocol, bySource: false, chain);
            // The host-to-router link uses a fallback subnet if the host routes or blocks the default one.
            var fallbackRouterIp = UplinkRange.FallbackOf(routerIp).Translate(routerIp);
            foreach (var address in new[] { routerIp, fallbackRouterIp })
                state.AddGoto($"here{version}", $"{address} . {protocol} . {port.Key.Number}", chain);
        }
    }

    /// <param name="targets">each as <c>address . port</c></param>
    private string PortDnat(string[] targets, int ipVersion, string protocol, bool bySource, string chain)
    {
        var ip = ipVersion == 4 ? "ip" : "ip6";
        var to = bySource
            ? Balancing.BySource(targets, ip)
            : Balancing.RoundRobin(targets, seed: $"{view.Self} {chain} {ipVersion}");
        if (targets.Length == 1)
            to = Balancing.OnlyEndpoint(to);
        return Balancing.Dnat($"meta nfproto ipv{ipVersion} meta l4proto {protocol} ", ip, to);
    }

    /// <summary>A task from before a service update may listen on another port, or not at all (0).</summary>
    private static uint TargetPortOf(RoutedTask task, PortConfig port) => (task.Ports.FirstOrDefault(
        own => own.Protocol == port.Protocol && own.Published == port.Published) ?? port).Target;

    /// <summary>The addresses at which the task receives traffic from published ports.</summary>
    private static IEnumerable<IPAddress> IngressIpsOf(RoutedTask task) => task.Addresses.Take(1).Ips();
}
