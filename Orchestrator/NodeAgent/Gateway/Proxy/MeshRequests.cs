using Orchestrator.NodeAgent.Gateway.Proxy.Matching;

namespace Orchestrator.NodeAgent.Gateway.Proxy;

/// <summary>Routes a service mesh call by the address that the caller dialled, never by its Host header.</summary>
internal static class MeshRequests
{
    /// <returns>null if the request is to be forwarded</returns>
    public static LocalReply? Admit(Exchange exchange, ProxyTable table)
    {
        var destination = exchange.Connection.Destination!;
        var upstream = table.ByVirtualAddress.GetValueOrDefault(destination.Address);
        // Otherwise the address may be an alias: the IP and port of a Kubernetes-style Service that selects services.
        if (upstream is null && table.ByAlias.TryGetValue(destination, out var target))
            (upstream, exchange.Alias) = (target.Choose(exchange.Client.Text), target.Alias);

        // An open connection still reaches the proxy after its port has left the mesh, so the caller must reconnect.
        var isInMesh = upstream?.Service.Http.MeshPorts.Contains(exchange.Port) == true;
        if (!isInMesh || exchange.Alias is { IsFormer: true })
            exchange.CloseAfterResponse();
        if (upstream is null)
            return LocalReply.NoTask;
        var caller = table.CallersByAddress.GetValueOrDefault(exchange.Client.Address);
        (exchange.Upstream, exchange.Caller) = (upstream, caller);

        // The kernel of the task's node admits every proxy, so the allow-list must be enforced here.
        return upstream.Service.Policy?.Allows(caller?.Service, exchange.Port) != false
            ? upstream.LimitRate(caller?.Service.Value ?? exchange.Client.Key, exchange.BeganAt)
            : LocalReply.Forbidden;
    }
}
