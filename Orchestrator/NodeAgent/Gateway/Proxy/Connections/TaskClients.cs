using System.Net;

namespace Orchestrator.NodeAgent.Gateway.Proxy.Connections;

/// <summary>A local task's connection to the gateway.</summary>
/// <param name="Node">the node address that the task dialled</param>
internal sealed record TaskOrigin(IPAddress Address, IPAddress Node);

/// <summary>Applies a domain's IP allow-list to gateway clients. Overlay networks use the same private ranges as
/// offices and VPNs, so a local task could match the list by accident. Connections from tasks therefore get extra
/// checks. Pure.</summary>
internal sealed class TaskClients(ImmutableArray<ProxyNetwork> networks)
{
    private readonly (AddressRanges Subnets, ProxyNetwork Network)[] _networks =
        [.. networks.Select(network => (new AddressRanges(network.Subnets), network))];

    private readonly AddressRanges _uplink =
        new([.. networks.Where(network => network.IsUplink).SelectMany(network => network.Subnets)]);

    /// <summary>The uplink is the veth pair through which external clients enter the proxy's netns.</summary>
    public bool IsUplink(IPAddress address) => _uplink.Contains(address);

    /// <param name="client">the peer's address, or the one that a trusted proxy has reported</param>
    /// <param name="task">null for a connection from outside</param>
    public bool Admits(AddressRanges allowed, IPAddress client, TaskOrigin? task, ProxyService backend) =>
        allowed.Contains(client) && (task is null || AdmitsTask(allowed, client, task, backend));

    private bool AdmitsTask(AddressRanges allowed, IPAddress client, TaskOrigin task, ProxyService backend)
    {
        var network = _networks.Where(pair => pair.Subnets.Contains(task.Address)).Select(pair => pair.Network)
            .FirstOrDefault();
        if (network?.ReachableServices.Contains(backend.Id) == true)
            return true; // the task shares a network with the backend, so it could bypass the gateway anyway
        if (client.Equals(task.Address))
            return allowed.Contains(task.Node); // the task itself is the client: its node must be listed too
        // The task is on the gateway's list of trusted proxies, maybe by accident, and has reported another client.
        // Believe it only if its network belongs to the default tenant ("") or to the backend's tenant.
        return network is not null && (network.Namespace.Length == 0 || network.Namespace == backend.Namespace);
    }
}
