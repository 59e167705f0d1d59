using System.Net;
using System.Net.Sockets;
using Orchestrator.NodeAgent.Networks.HelperProcess;

namespace Orchestrator.NodeAgent.Networks.Dns;

/// <summary>
/// Forwards a query for a name outside the cluster. In the client's network namespace, it tries Docker's embedded DNS,
/// then the client's <c>--dns</c> servers. On the host, it uses the first of these lists that is not empty:
/// the client's servers, the engine's servers, the host's servers.
/// </summary>
/// <param name="engine">the engine's settings; null on a host whose tasks are processes</param>
internal sealed class DnsUpstreams(DnsForwarder forwarder, HelperFile<DnsConfig>? engine)
{
    internal async Task<byte[]> QueryAsync(DnsOrigin origin, DnsQuery query, bool isTcp, CancellationToken ct)
    {
        var servers = DnsServers.Parse(origin.Client?.Servers ?? []);

        // A query forwarded in the client's namespace can loop back to this server. It is then sent from the host.
        if (origin is { Client: { } client, Namespace: { } netns } && !forwarder.HasSent(query))
        {
            var mayUseEngine = client.UsesEngineDns && (!origin.IsInternal || netns.HasEngineNetwork());
            if (mayUseEngine && await forwarder.QueryEngineAsync(netns.Path, query, isTcp, ct) is { } reply)
                return reply;

            // IPv6 servers are queried from the host, which would bypass an internal network's isolation: drop them.
            if (origin.IsInternal)
                servers = servers.RemoveAll(server => server.AddressFamily != AddressFamily.InterNetwork);
            if (!servers.IsEmpty)
                return await forwarder.QueryAsync(servers, netns.Path, query, isTcp, ct);
        }
        if (origin.IsInternal) // the client has only internal networks, and a query from the host could leak data
            return DnsReply.Fail(query.Message.Span, query, DnsReply.Refused);

        // A loopback address refers to the client's network namespace, so the host cannot reach that server.
        servers = servers.RemoveAll(server => IPAddress.IsLoopback(server.Address));
        if (servers.IsEmpty && engine is not null)
            servers = DnsServers.Parse(engine.Current.Nameservers);
        return servers.IsEmpty
            ? await forwarder.QueryAsync(query, isTcp, ct)
            : await forwarder.QueryAsync(servers, netns: "", query, isTcp, ct);
    }
}
