using System.Net;
using System.Net.Sockets;
using System.Text;
using Orchestrator.NodeAgent.Gateway;
using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.NodeAgent.Networks.Routing;

/// <summary>
/// The rules for one virtual address of a service name. A connection that no rule translates is refused, as for a
/// service without tasks. Pure.
/// </summary>
internal static class NameChain
{
    /// <param name="node">see <see cref="Rotation.RoundRobin"/></param>
    internal static string Of(
        RoutedName name, IPAddress address, NameBackends backends, MeshDiversion mesh, string node)
    {
        var (ip, family) = address.AddressFamily == AddressFamily.InterNetwork ? ("ip", "ipv4") : ("ip6", "ipv6");
        var tasks = backends.TasksOf(name).Where(task => task.IsPublished && AddressOf(task).Length > 0).ToArray();
        var meshed = (
            from service in backends.ServicesOf(name)
            from port in NameBackends.MeshPortsOf(name, service)
            where mesh.Targets.Contains(new MeshTarget($"{address}", port.Port))
            select (Port: port, Service: service.Id)).ToLookup(pair => pair.Port, pair => pair.Service);
        var rules = new StringBuilder();
        foreach (var port in name.Spec.Ports.IsEmpty ? meshed.Select(services => services.Key) : name.Spec.Ports)
        {
            var plain = Array.FindAll(tasks, task => !meshed[port].Contains(task.Service.Id));
            if (meshed.Contains(port) && (plain.Length == 0 || plain.Length < tasks.Length))
                rules.Append(ShareOf(port, tasks.Length - plain.Length))
                    .Append(ProxyRules.Mesh(port.Port, ip, mesh.HasSocketMatch));

            // Tasks in the mesh get direct connections only while the proxy is down.
            var direct = plain.Length > 0 ? plain : tasks;
            if (direct.Length == 0)
                continue;
            var to = Choose(direct, $" . {port.TargetPort}");
            rules.Append(RouterState.Dnat(
                $"meta nfproto {family} meta l4proto {ProtocolName.Of(port.Protocol)} th dport {port.Port} ", ip,
                direct.Length == 1 ? Rotation.OnlyEndpoint(to) : to)).Append('\n');
        }
        if (name.Spec.Ports.IsEmpty && tasks.Length > 0)
            rules.Append(RouterState.Dnat("", ip, Choose(tasks, "")));
        return rules.ToString();

        string AddressOf(NameBackend task) => ip == "ip" ? task.Address.Address : task.Address.Address6;

        string Choose(NameBackend[] among, string suffix) => name.Spec.BySource
            ? Rotation.BySource([.. among.Select(AddressOf)], ip, suffix)
            : Rotation.RoundRobin([.. among.Select(task => AddressOf(task) + suffix)], node);

        // The port is matched first, so that only its connections advance the counter.
        string ShareOf(MappedPort port, int part) => part == tasks.Length ? ""
            : $"meta nfproto {family} tcp dport {port.Port} "
                + Rotation.Share(part, tasks.Length, name.Spec.BySource, ip);
    }
}
