using System.Net;
using System.Net.Sockets;
using Orchestrator.NodeAgent.Networks;
using Orchestrator.NodeAgent.Networks.Linux;
using Orchestrator.NodeAgent.Networks.Routing;

namespace Orchestrator.NodeAgent.Gateway;

/// <summary>A port of a virtual address whose connections go through the proxy.</summary>
internal readonly record struct MeshTarget(string Address, int Port);

/// <summary>The service mesh connections that nftables may redirect to the proxy.</summary>
/// <param name="Targets">the targets that are already in the proxy's configuration</param>
/// <param name="HasSocketMatch">the kernel can skip the proxy while it does not listen</param>
internal sealed record MeshRedirect(ImmutableHashSet<MeshTarget> Targets, bool HasSocketMatch)
{
    internal static MeshRedirect None { get; } = new([], HasSocketMatch: false);

    /// <summary>The proxy could not be started or configured, so new tasks must not wait for it.</summary>
    internal bool HasFailed { get; init; }

    /// <summary>The addresses of local tasks that are already in the proxy's configuration, by service.</summary>
    internal ImmutableHashSet<(ServiceId Service, string Address)> Callers { get; init; } = [];
}

/// <summary>The nftables rules that redirect traffic to the node's proxy, which is both the ingress gateway and the
/// service mesh proxy. They apply in the router: the network namespace that forwards the tasks' traffic.</summary>
internal static class ProxyRules
{
    internal const string HttpPort = "8000";
    internal const string HttpsPort = "8001";
    internal const string MeshPort = "8003";
    internal const string Listeners = $"{HttpPort}, {HttpsPort}, {MeshPort}";

    /// <summary>The gateway's TCP ports on the host. The HTTPS port stays free if no domain uses TLS.</summary>
    internal static ImmutableArray<uint> GatewayPorts(NetworkView view)
    {
        var routes = view.Services.Values.SelectMany(service => service.Http?.Routes ?? []);
        var gateway = PlacementOf(view);
        if (routes.Any(route => route.Tls != CertificateSource.None))
            return [gateway.HttpPort, gateway.HttpsPort];
        return routes.Any() ? [gateway.HttpPort] : [];
    }

    /// <summary>The rules for one of the <see cref="GatewayPorts"/>. The interfaces <c>t*</c> lead to tasks.</summary>
    internal static string GatewayRules(uint port, NetworkView view)
    {
        var gateway = PlacementOf(view);
        var listener = port == gateway.HttpPort ? HttpPort : HttpsPort;
        var redirectAll = $"meta nfproto ipv4 meta l4proto tcp dnat {To("ip", listener)}\n"
            + $"meta nfproto ipv6 meta l4proto tcp dnat {To("ip6", listener)}";
        if (gateway.Constraints.IsEmpty) // every node is a gateway
            return redirectAll;

        // Tasks' connections to this port on any node pass these rules. A node that is no gateway may run another
        // program on the port, so redirect them only if they go to this node, and accept the others unchanged.
        const string AcceptTasks = "iifname \"t*\" accept";
        if (!IPAddress.TryParse(view.Nodes.GetValueOrDefault(view.Self)?.Address, out var own))
            return $"{AcceptTasks}\n{redirectAll}";
        var ip = own.AddressFamily == AddressFamily.InterNetwork ? "ip" : "ip6";
        return $"{ip} daddr {own} meta l4proto tcp dnat {To(ip, listener)}\n{AcceptTasks}\n{redirectAll}";
    }

    /// <summary>Redirects only while the proxy listens. The <c>socket</c> match tests the packet's destination, so the
    /// first rule sets it to the listener. If none exists, the second rule restores it for normal balancing.</summary>
    /// <remarks><c>tproxy</c> is no substitute. It hands the SYN to the listener even if an earlier connection from the
    /// same port is in TIME_WAIT. That socket gets the rest of the handshake, and the new connection hangs.</remarks>
    /// <param name="ip">the nftables keyword of the address family: <c>ip</c> or <c>ip6</c></param>
    internal static string MeshRules(int port, string ip, bool hasSocketMatch)
    {
        var router = ip == "ip" ? $"{OverlayAddresses.Router4}" : $"{OverlayAddresses.Router6}";
        var divert = $"dnat {To(ip, MeshPort)}\n";
        if (!hasSocketMatch)
            return $"tcp dport {port} {divert}";
        var aimAtProxy = $"{ip} daddr set {router} tcp dport set {MeshPort}";
        var restoreDestination = $"{ip} daddr set ct original {ip} daddr tcp dport set {port}";
        return $"tcp dport {port} {aimAtProxy} socket transparent 1 {divert}"
            + $"{ip} daddr {router} tcp dport {MeshPort} {restoreDestination}\n";
    }

    /// <exception cref="NetworkException">the kernel rejects the rules</exception>
    internal static Task ProbeSocketMatchAsync(NetworkTools tools, bool hasIpv6, CancellationToken ct) =>
        tools.RunAsync("", ["unshare", "--net", "--", "nft", "-f", "-"], $$"""
            table inet probe {
              chain balance { type nat hook prerouting priority dstnat;
                {{MeshRules(80, "ip", hasSocketMatch: true)}}{{(hasIpv6
                    ? MeshRules(80, "ip6", hasSocketMatch: true) : "")}}
              }
            }

            """, ct);

    internal static string Listener(string ip, string port) =>
        ip == "ip" ? $"{OverlayAddresses.Router4}:{port}" : $"[{OverlayAddresses.Router6}]:{port}";

    private static GatewayPlacement PlacementOf(NetworkView view) => view.Proxy?.Placement ?? GatewayPlacement.Default;

    private static string To(string ip, string port) => $"{ip} to {Listener(ip, port)}";
}
