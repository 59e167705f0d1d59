using System.Net;
using System.Text.Json;

namespace Orchestrator.NodeAgent.Networks.Linux;

/// <summary>A network device of the host, parsed from <c>ip -j addr show</c>.</summary>
internal sealed record HostDevice(string Name, int Mtu, ImmutableArray<IPAddress> Addresses)
{
    internal static ImmutableArray<HostDevice> Read(string output)
    {
        using var document = JsonDocument.Parse(output);
        return
        [
            .. document.RootElement.EnumerateArray()
                .Where(device => device.TryGetProperty("ifname", out _))
                .Select(device => new HostDevice(
                    device.GetProperty("ifname").GetString()!,
                    device.GetProperty("mtu").GetInt32(),
                    [
                        .. device.GetProperty("addr_info").EnumerateArray()
                            .Where(info => info.TryGetProperty("local", out _))
                            .Select(info => IPAddress.Parse(info.GetProperty("local").GetString()!)),
                    ])),
        ];
    }
}
