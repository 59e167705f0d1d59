using System.Net;
using Orchestrator.NodeAgent.Gateway;

namespace Orchestrator.NodeAgent.Networks.Routing;

/// <summary>Pure. Builds the nftables chain for one virtual IP of a Kubernetes Service (a
/// <see cref="RoutedName"/>), like kube-proxy. Its backends are the tasks of the Swarm services that it selects. On
/// each port, the mesh proxy gets the meshed tasks' share of the connections, and DNAT sends the rest to the other
/// tasks. Anything else is refused.</summary>
/// <param name="seed">selects the first round-robin target, so that nodes start with different tasks</param>
internal sealed class NameChain(RoutedName kubeService, IPAddress vip, MeshRedirect mesh, string seed)
{
    private readonly string _ip = vip.NftKeyword();

    internal string Rules(NameBackends backends)
    {
        var ready = backends.TasksOf(kubeService).Where(task => task.IsReady && AddressOf(task).Length > 0).ToArray();
        var meshedByPort = MeshedServices(backends);
        var forwardsAllPorts = kubeService.Spec.Ports.IsEmpty; // then only the mesh's ports need rules of their own
        var ports = forwardsAllPorts ? meshedByPort.Select(services => services.Key) : kubeService.Spec.Ports;
        var rules = string.Concat(ports.Select(port => PortRules(port, ready, [.. meshedByPort[port]])));
        return forwardsAllPorts && ready.Length > 0 ? rules + Balancing.Dnat("", _ip, Balance(ready, "")) : rules;
    }

    private string PortRules(MappedPort port, NameBackend[] ready, ServiceId[] meshedServices)
    {
        var unmeshed = Array.FindAll(ready, task => !meshedServices.Contains(task.Service.Id));
        var meshedCount = ready.Length - unmeshed.Length;
        // The proxy also gets the connections while no task is ready.
        var usesProxy = meshedServices.Length > 0 && (meshedCount > 0 || ready.Length == 0);
        var proxyRules = usesProxy ? ProxyShareRules(port, meshedCount, ready.Length) : "";

        // The direct rule gets the remaining connections, and also the proxy's share while the proxy is down.
        var direct = unmeshed.Length > 0 ? unmeshed : ready;
        return direct.Length > 0 ? proxyRules + DirectRule(port, direct) + "\n" : proxyRules;
    }

    /// <summary>With the kernel's "socket" match, these rules apply only while the proxy listens.</summary>
    private string ProxyShareRules(MappedPort port, int part, int total)
    {
        var redirect = ProxyRules.MeshRules(port.Port, _ip, mesh.HasSocketMatch);
        if (part == total)
            return redirect;
        // The port is tested first, so that connections to other ports do not advance the share's counter.
        return $"meta nfproto ipv{vip.Version()} tcp dport {port.Port} "
            + Balancing.Share(part, total, kubeService.Spec.BySource, _ip) + redirect;
    }

    private string DirectRule(MappedPort port, NameBackend[] targets)
    {
        var protocol = ProtocolName.Of(port.Protocol);
        var match = $"meta nfproto ipv{vip.Version()} meta l4proto {protocol} th dport {port.Port} ";
        var to = Balance(targets, $" . {port.TargetPort}");
        return Balancing.Dnat(match, _ip, targets.Length == 1 ? Balancing.OnlyEndpoint(to) : to);
    }

    private string Balance(NameBackend[] targets, string suffix) => kubeService.Spec.BySource // client IP affinity
        ? Balancing.BySource([.. targets.Select(AddressOf)], _ip, suffix)
        : Balancing.RoundRobin([.. targets.Select(task => AddressOf(task) + suffix)], seed);

    private string AddressOf(NameBackend task) => vip.Version() == 4 ? task.Address.Address : task.Address.Address6;

    /// <summary>By port, the Swarm services that the proxy serves at this address.</summary>
    private ILookup<MappedPort, ServiceId> MeshedServices(NameBackends backends) => (
        from service in backends.ServicesOf(kubeService)
        from port in NameBackends.MeshPortsOf(kubeService, service)
        where mesh.Targets.Contains(new MeshTarget($"{vip}", port.Port))
        select (Port: port, Service: service.Id)).ToLookup(pair => pair.Port, pair => pair.Service);
}
