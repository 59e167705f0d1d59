using System.Globalization;
using System.Net;
using System.Text.RegularExpressions;
using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.NodeAgent.Networks.Routing;

/// <summary>The smallest MTU of the host's routes to the nodes.</summary>
internal static partial class UnderlayMtu
{
    /// <summary>Also the upper limit behind NAT, because a cloud's internet gateway passes no jumbo frames.</summary>
    internal const int Ethernet = 1500;

    /// <summary>Runs one query per input line, and continues if the query for an unreachable node fails.</summary>
    private static readonly ImmutableArray<string> IpBatch = ["sh", "-c", "ip -force -batch - || true"];

    /// <param name="netns">path of the host's network namespace</param>
    /// <param name="local">this node's address; behind NAT no device has it</param>
    internal static async Task<int> ReadAsync(
        NetworkTools tools, string netns, NetworkView view, IPAddress local, ImmutableArray<HostDevice> devices,
        CancellationToken ct)
    {
        var localDevice = devices.FirstOrDefault(device => device.Addresses.Contains(local));
        var from = localDevice is null ? "" : $" from {local}";

        // With fibmatch, ip lists all next hops of a route, and omits the learned path MTU, which is transient.
        var queries = view.Nodes.Values
            .Select(node => IpAddresses.ParseOrNull(node.Address))
            .Where(address => address?.AddressFamily == local.AddressFamily)
            .Select(address => $"route get fibmatch {address}{from}\n");
        var routes = await tools.RunAsync(netns, IpBatch, string.Concat(queries), ct);
        var usedDevices = Device().Matches(routes).Select(match => match.Groups[1].Value).ToHashSet();
        return Mtu().Matches(routes).Select(match => int.Parse(match.Groups[1].Value, CultureInfo.InvariantCulture))
            .Concat(devices.Where(device => usedDevices.Contains(device.Name)).Select(device => device.Mtu))
            .Append(localDevice?.Mtu ?? Ethernet)
            .Min();
    }

    [GeneratedRegex(@" dev (\S+)")]
    private static partial Regex Device();

    [GeneratedRegex(" mtu (?:lock )?([1-9][0-9]+)")]
    private static partial Regex Mtu();
}
