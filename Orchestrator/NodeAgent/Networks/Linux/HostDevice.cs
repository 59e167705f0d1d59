using System.Net;
using System.Text.Json;

namespace Orchestrator.NodeAgent.Networks.Linux;

/// <summary>A network device of the host, parsed from <c>ip -j addr show</c>.</summary>
internal sealed record HostDevice(string Name, int Mtu, ImmutableArray<IPAddress> Addresses)
{
    internal int Index { get; init; }

    /// <summary>It is a port of a bridge or a bond, which receives its packets.</summary>
    internal bool HasMaster { get; init; }

    /// <summary>It is administratively down, as opposed to lacking a carrier.</summary>
    internal bool IsDisabled { get; init; }

    internal static async Task<ImmutableArray<HostDevice>> ListAsync(
        NetworkTools tools, string netns, CancellationToken ct)
    {
        var devices = JsonElement.Parse(await tools.RunAsync(netns, ["ip", "-j", "addr", "show"], ct));
        return [.. devices.EnumerateArray().Where(device => device.TryGetProperty("ifname", out _)).Select(Parse)];
    }

    private static HostDevice Parse(JsonElement device)
    {
        var addresses = device.GetProperty("addr_info").EnumerateArray()
            .Where(info => info.TryGetProperty("local", out _))
            .Select(info => IPAddress.Parse(info.GetProperty("local").GetString()!));
        return new(device.GetProperty("ifname").GetString()!, device.GetProperty("mtu").GetInt32(), [.. addresses])
        {
            Index = device.GetProperty("ifindex").GetInt32(),
            HasMaster = device.TryGetProperty("master", out _),
            IsDisabled = !device.GetProperty("flags").EnumerateArray().Any(flag => flag.ValueEquals("UP")),
        };
    }
}
