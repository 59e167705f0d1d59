using System.Net;
using System.Net.Sockets;
using Orchestrator.NodeAgent.Networks.HelperProcess;

namespace Orchestrator.NodeAgent.Networks.Dns;

/// <summary>
/// Resolves a name outside the cluster. From the client's network namespace, it tries Docker's embedded resolver, then
/// the client's <c>--dns</c> servers. From the host, it uses those servers, else the engine's, else the host's.
/// </summary>
/// <param name="engine">the engine's settings; null on a host whose tasks are processes</param>
internal sealed class DnsUpstreams(DnsForwarder forwarder, HelperFile<DnsConfig>? engine)
{
    internal async Task<byte[]> QueryAsync(DnsOrigin origin, DnsQuery query, bool isTcp, CancellationToken ct)
    {
        var servers = DnsServers.Parse(origin.Client?.Servers ?? []);

        // A query sent from the client's namespace can be routed back here. The second time it leaves from the host.
        if (origin is { Client: { } client, Namespace: { } netns } && !forwarder.HasSent(query))
        {
            var mayUseEngine = client.AsksEngine && (!origin.IsInternal || netns.HasEngineNetwork());
            if (mayUseEngine && await forwarder.QueryEngineAsync(netns.Path, query, isTcp, ct) is { } reply)
                return reply;

            // IPv6 servers are queried from the host, which the isolation of an internal network does not cover.
            if (origin.IsInternal)
                servers = servers.RemoveAll(server => server.AddressFamily != AddressFamily.InterNetwork);
            if (!servers.IsEmpty)
                return await forwarder.QueryAsync(servers, netns.Path, query, isTcp, ct);
        }
        if (origin.IsInternal) // the client has only internal networks, and a query from the host could leak data
            return DnsReply.Fail(query.Message.Span, query, DnsReply.Refused);

        // A client's loopback is not the host's.
        servers = servers.RemoveAll(server => IPAddress.IsLoopback(server.Address));
        if (servers.IsEmpty && engine is not null)
            servers = DnsServers.Parse(engine.Current.Nameservers);
        return servers.IsEmpty
            ? await forwarder.QueryAsync(query, isTcp, ct)
            : await forwarder.QueryAsync(servers, netns: "", query, isTcp, ct);
    }
}
