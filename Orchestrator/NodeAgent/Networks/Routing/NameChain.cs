using System.Net;
using System.Net.Sockets;
using System.Text;
using Orchestrator.NodeAgent.Gateway;
using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.NodeAgent.Networks.Routing;

/// <summary>Pure. Builds the nftables chain for one virtual IP of a Kubernetes Service, like kube-proxy.
/// Its endpoints are the tasks of the Swarm services that it selects. On each port, the mesh proxy gets the meshed
/// tasks' share of the connections, and DNAT sends the rest to the other tasks. Anything else is refused.</summary>
internal static class NameChain
{
    /// <param name="node">selects the first round-robin target, so that nodes start with different tasks</param>
    internal static string Of(
        RoutedName k8sService, IPAddress address, NameBackends backends, MeshRedirect mesh, string node)
    {
        var (ip, family) = address.AddressFamily == AddressFamily.InterNetwork ? ("ip", "ipv4") : ("ip6", "ipv6");
        var ready = backends.TasksOf(k8sService) // a published task may receive new connections
            .Where(task => task.IsPublished && AddressOf(task).Length > 0).ToArray();
        var hasClientIpAffinity = k8sService.Spec.BySource;
        var meshServicesByPort = MeshedServices(k8sService, address, backends, mesh);
        var rules = new StringBuilder();
        var forwardsAllPorts = k8sService.Spec.Ports.IsEmpty; // then only the mesh's ports need rules of their own
        foreach (var port in forwardsAllPorts ? meshServicesByPort.Select(entry => entry.Key) : k8sService.Spec.Ports)
        {
            var unmeshed = Array.FindAll(ready, task => !meshServicesByPort[port].Contains(task.Service.Id));
            var meshedCount = ready.Length - unmeshed.Length;
            // The proxy also gets the connections while no task is ready.
            var usesProxy = meshServicesByPort.Contains(port) && (meshedCount > 0 || ready.Length == 0);
            if (usesProxy) // with the kernel's "socket" match, the rule applies only while the proxy listens
                rules.Append(MatchFraction(port, meshedCount))
                    .Append(ProxyRules.MeshRules(port.Port, ip, mesh.HasSocketMatch));

            // This rule gets the remaining connections, and also the proxy's share while the proxy is down.
            var direct = unmeshed.Length > 0 ? unmeshed : ready;
            if (direct.Length > 0)
                rules.Append(DirectRule(port, direct)).Append('\n');
        }
        if (forwardsAllPorts && ready.Length > 0)
            rules.Append(RouterState.Dnat("", ip, BalancingExpression(ready, "")));
        return rules.ToString();

        string DirectRule(MappedPort port, NameBackend[] targets)
        {
            var match = $"meta nfproto {family} meta l4proto {ProtocolName.Of(port.Protocol)} th dport {port.Port} ";
            var to = BalancingExpression(targets, $" . {port.TargetPort}");
            return RouterState.Dnat(match, ip, targets.Length == 1 ? Balancing.OnlyEndpoint(to) : to); // one-entry map
        }

        string AddressOf(NameBackend task) => ip == "ip" ? task.Address.Address : task.Address.Address6;

        string BalancingExpression(NameBackend[] targets, string suffix) => hasClientIpAffinity
            ? Balancing.BySource([.. targets.Select(AddressOf)], ip, suffix)
            : Balancing.RoundRobin([.. targets.Select(task => AddressOf(task) + suffix)], node);

        // Matches part/ready.Length of the connections. The port is tested first, so other ports advance no counter.
        string MatchFraction(MappedPort port, int part) => part == ready.Length ? ""
            : $"meta nfproto {family} tcp dport {port.Port} "
                + Balancing.Share(part, ready.Length, hasClientIpAffinity, ip);
    }

    /// <summary>By port, the Swarm services that the proxy serves at this address.</summary>
    private static ILookup<MappedPort, ServiceId> MeshedServices(
        RoutedName k8sService, IPAddress address, NameBackends backends, MeshRedirect mesh) => (
        from service in backends.ServicesOf(k8sService)
        from port in NameBackends.MeshPortsOf(k8sService, service)
        where mesh.Targets.Contains(new MeshTarget($"{address}", port.Port))
        select (Port: port, Service: service.Id)).ToLookup(pair => pair.Port, pair => pair.Service);
}
