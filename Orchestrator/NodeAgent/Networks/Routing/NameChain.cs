using System.Net;
using System.Net.Sockets;
using System.Text;
using Orchestrator.NodeAgent.Gateway;
using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.NodeAgent.Networks.Routing;

/// <summary>
/// The nftables chain for one virtual IP of a service name, like kube-proxy's for a ClusterIP. Per port, connections go
/// to the service mesh proxy in proportion to the tasks in the mesh, and the rest by DNAT to the other tasks. A
/// connection that no rule translates is refused, as for a service without tasks. Pure.
/// </summary>
internal static class NameChain
{
    /// <param name="node">see <see cref="Balancing.RoundRobin"/></param>
    internal static string Of(
        RoutedName name, IPAddress address, NameBackends backends, MeshRedirect mesh, string node)
    {
        var (ip, family) = address.AddressFamily == AddressFamily.InterNetwork ? ("ip", "ipv4") : ("ip6", "ipv6");
        var tasks = backends.TasksOf(name).Where(task => task.IsPublished && AddressOf(task).Length > 0).ToArray();
        var meshServicesByPort = MeshedServices(name, address, backends, mesh);
        var rules = new StringBuilder();
        var forwardsAllPorts = name.Spec.Ports.IsEmpty; // then only the mesh's ports need rules of their own
        foreach (var port in forwardsAllPorts ? meshServicesByPort.Select(services => services.Key) : name.Spec.Ports)
        {
            var unmeshed = Array.FindAll(tasks, task => !meshServicesByPort[port].Contains(task.Service.Id));
            var meshedCount = tasks.Length - unmeshed.Length;
            var usesProxy = meshServicesByPort.Contains(port) && (meshedCount > 0 || tasks.Length == 0); // even if none
            if (usesProxy)
                rules.Append(MatchFraction(port, meshedCount))
                    .Append(ProxyRules.MeshRules(port.Port, ip, mesh.HasSocketMatch));

            // Tasks in the mesh get direct connections only while the proxy is down.
            var direct = unmeshed.Length > 0 ? unmeshed : tasks;
            if (direct.Length > 0)
                rules.Append(DirectRule(port, direct)).Append('\n');
        }
        if (forwardsAllPorts && tasks.Length > 0)
            rules.Append(RouterState.Dnat("", ip, BalancingExpression(tasks, "")));
        return rules.ToString();

        string DirectRule(MappedPort port, NameBackend[] targets)
        {
            var match = $"meta nfproto {family} meta l4proto {ProtocolName.Of(port.Protocol)} th dport {port.Port} ";
            var to = BalancingExpression(targets, $" . {port.TargetPort}");
            return RouterState.Dnat(match, ip, targets.Length == 1 ? Balancing.OnlyEndpoint(to) : to);
        }

        string AddressOf(NameBackend task) => ip == "ip" ? task.Address.Address : task.Address.Address6;

        string BalancingExpression(NameBackend[] among, string suffix) => name.Spec.BySource
            ? Balancing.BySource([.. among.Select(AddressOf)], ip, suffix)
            : Balancing.RoundRobin([.. among.Select(task => AddressOf(task) + suffix)], node);

        // Matches part/total of the connections. The port comes first, so that only its own advance the counter.
        string MatchFraction(MappedPort port, int part) => part == tasks.Length ? ""
            : $"meta nfproto {family} tcp dport {port.Port} "
                + Balancing.Share(part, tasks.Length, name.Spec.BySource, ip);
    }

    /// <summary>By port, the services that the proxy serves at this address.</summary>
    private static ILookup<MappedPort, ServiceId> MeshedServices(
        RoutedName name, IPAddress address, NameBackends backends, MeshRedirect mesh) => (
        from service in backends.ServicesOf(name)
        from port in NameBackends.MeshPortsOf(name, service)
        where mesh.Targets.Contains(new MeshTarget($"{address}", port.Port))
        select (Port: port, Service: service.Id)).ToLookup(pair => pair.Port, pair => pair.Service);
}
