using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using Orchestrator.Core.Primitives.Linux;
using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.NodeAgent.Networks.Policies;

/// <summary>
/// The <c>ifb</c> devices that limit a task's bandwidth, one per limited direction, in the node's overlay router (a
/// network namespace). Their names derive from the task's lowest IPv4 address, so finding them needs no state.
/// </summary>
/// <param name="Key">that address in hexadecimal</param>
internal readonly record struct ShapingDevices(string Key)
{
    private const int MinBurstPackets = 2;
    private const int MinQueuePackets = 8;
    private const long MaxBurstBytes = 16 << 20;

    /// <summary>The burst and the queue each hold this share of a second's traffic: 50 ms.</summary>
    private const int BurstsPerSecond = 20;

    /// <summary>For traffic to the task.</summary>
    internal string In => $"bi{Key}";

    internal string Out => $"bo{Key}";

    internal static ShapingDevices Of(IEnumerable<IPAddress> addresses) => new($"{addresses
        .Where(address => address.AddressFamily == AddressFamily.InterNetwork)
        .Select(address => BinaryPrimitives.ReadUInt32BigEndian(address.GetAddressBytes()))
        .DefaultIfEmpty().Min():x8}");

    internal static bool IsDevice(string name) => name is ['b', 'i' or 'o', ..];

    internal static ShapingDevices OfDevice(string name) => new(name[2..]);

    /// <summary>Sets a device's token bucket, for <c>tc -batch</c>.</summary>
    /// <param name="rate">bits per second</param>
    /// <param name="mtu">the bucket must hold a whole frame, or that frame is never sent</param>
    internal static string Bucket(string device, long rate, int mtu)
    {
        var share = Math.Min(rate / 8 / BurstsPerSecond, MaxBurstBytes);
        var burst = Math.Max(share, MinBurstPackets * mtu);
        var limit = burst + Math.Max(share, MinQueuePackets * mtu);
        return $"qdisc replace dev {device} root tbf rate {rate}bit burst {burst} limit {limit}\n";
    }

    /// <summary>Redirects one of the task's interfaces to those devices that exist, for <c>tc -batch</c>.</summary>
    internal string Redirect(string link, Func<string, bool> exists) => $"qdisc replace dev {link} clsact\n"
        + Filters(link, "egress", In, exists) + Filters(link, "ingress", Out, exists);

    /// <summary>Applies the task's limits, if it has any, to its new interface.</summary>
    /// <param name="router">path of the router's network namespace</param>
    internal async Task AttachAsync(NetworkTools tools, string router, string link, CancellationToken ct)
    {
        string[] names = [In, Out];
        var existing = NamespaceThread.Call(router, () => Array.FindAll(names, name => LibC.if_nametoindex(name) != 0));
        if (existing.Length > 0)
            await tools.BatchAsync(router, "tc", Redirect(link, existing.Contains), ct);
    }

    /// <summary>ARP bypasses the queue, so that a saturated task does not lose its gateway.</summary>
    private static string Filters(string link, string hook, string device, Func<string, bool> exists) =>
        $"filter del dev {link} {hook}\n" + (exists(device)
            ? $"filter add dev {link} {hook} protocol arp pref 1 u32 match u32 0 0 classid 1:1\n"
                + $"filter add dev {link} {hook} protocol all pref 2 u32 match u32 0 0 "
                + $"action mirred egress redirect dev {device}\n"
            : "");
}
