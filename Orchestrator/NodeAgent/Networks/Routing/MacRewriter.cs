using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.NodeAgent.Networks.Routing;

/// <summary>Sets the MAC addresses of VXLAN frames from their <see cref="PacketMarks"/>, so that a reply
/// returns to the node that forwarded the request.</summary>
/// <remarks>The egress hook of nftables cannot do this: it needs Linux 5.16, and is skipped for packets that have
/// passed a bandwidth limit. So tc redirects marked frames to the device's ingress hook, which rewrites and resends
/// them. Received frames have no mark, because the kernel clears it between namespaces.</remarks>
internal static class MacRewriter
{
    internal const string Table = "netdev sn_frames";

    /// <summary>For <c>nft -f</c>. A node's MAC is 02:73:6e:00 followed by the node's number.</summary>
    /// <remarks>A request's source MAC tells the receiver which node sent it, and for whom. <c>@ll,64,16</c> is the
    /// 6e:00 in that MAC: it becomes 6e:80 for an external client, and 6e:40 for a task that calls a published port.
    /// A reply is addressed to a placeholder MAC, and its mark is the number of the node that forwarded the request.
    /// The map <c>mac_of</c> gives that node's MAC. Finally, clearing the mark keeps the frame from matching
    /// <see cref="Redirect"/> again, or the host's routing rules, such as Tailscale's.</remarks>
    internal const string Rules = $$"""
        add table {{Table}}
        flush table {{Table}}
        table {{Table}} {
          map mac_of { type mark : ether_addr; }
          chain rewrite { type filter hook ingress device "vx0" priority 0;
            meta mark 0 accept
            meta mark {{PacketMarks.ExternalRequest}} @ll,64,16 set 0x6e80
            meta mark {{PacketMarks.TaskRequest}} @ll,64,16 set 0x6e40
            ether daddr {{OverlayAddresses.PlaceholderMac}} ether daddr set meta mark map @mac_of
            meta mark set 0 fwd to "vx0"
          }
        }

        """;

    /// <summary>For <c>tc -batch</c>.</summary>
    internal const string Redirect = "qdisc replace dev vx0 clsact\n"
        + $"filter replace dev vx0 egress protocol all pref 1 handle 1 bpf bytecode \"{HasMark}\" "
        + "action mirred ingress redirect dev vx0\n";

    /// <summary>Classic BPF: <c>ld mark; ret a</c>. Not all kernels are built with the mark match of u32.</summary>
    private const string HasMark = "2,32 0 0 4294963220,22 0 0 0";

    /// <summary>Idempotent, and loses no frame.</summary>
    /// <param name="router">path of the node's network namespace for overlay traffic</param>
    internal static async Task InstallAsync(NetworkTools tools, string router, CancellationToken ct)
    {
        await tools.NftAsync(router, Rules, ct);
        await tools.BatchAsync(router, "tc", Redirect, ct);
    }
}
