using System.Text.Json;

namespace Orchestrator.NodeAgent.Networks.Linux;

/// <summary>A network interface, parsed from <c>ip -j link show</c>.</summary>
/// <param name="Alias">empty if it has none</param>
/// <param name="PeerNetnsId">identifies the network namespace of a veth pair's other end; null if there is none</param>
internal sealed record NetworkLink(string Name, int Index, string Alias, bool IsUp, int? PeerNetnsId)
{
    /// <param name="filter">further arguments, such as <c>type veth</c></param>
    internal static async Task<NetworkLink[]> ListAsync(
        NetworkTools tools, string netns, string[] filter, CancellationToken ct)
    {
        var links = JsonElement.Parse(await tools.RunAsync(netns, ["ip", "-j", "link", "show", .. filter], ct));
        return [.. links.EnumerateArray().Where(link => link.TryGetProperty("ifname", out _)).Select(Parse)];
    }

    private static NetworkLink Parse(JsonElement link) => new(
        link.GetProperty("ifname").GetString()!, link.GetProperty("ifindex").GetInt32(),
        link.TryGetProperty("ifalias", out var alias) ? alias.GetString()! : "",
        link.GetProperty("flags").EnumerateArray().Any(flag => flag.ValueEquals("UP")),
        link.TryGetProperty("link_netnsid", out var id) ? id.GetInt32() : null);
}
