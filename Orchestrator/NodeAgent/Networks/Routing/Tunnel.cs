using System.Net;
using System.Net.Sockets;
using System.Text;
using Orchestrator.NodeAgent.Networks.Linux;
using Orchestrator.NodeAgent.StoredData;

namespace Orchestrator.NodeAgent.Networks.Routing;

/// <summary>The host's WireGuard tunnel to other nodes. Its private key never leaves the host.</summary>
/// <remarks>Besides its ordinary IP address, each node has two synthetic ones for VXLAN over WireGuard. Inside the
/// tunnel, packets use the inner address (<c>OnWire</c>, in 169.254/16 for IPv4), which the other nodes expect.
/// Clouds use that range too, so the host routes a substitute (<c>OnHost</c>, in 0.254/16) to the tunnel device. There,
/// nftables translates between the two: see <see cref="TunnelAddresses"/>.</remarks>
internal sealed class Tunnel(NetworkTools tools, NodeNetworkSettings settings)
{
    private const string RoutingTable = "29550";

    /// <summary><see cref="ApplyAsync"/> finds it, and leaves it to <see cref="RemoveObsoleteAddressAsync"/>.</summary>
    private IPAddress? _obsoleteAddress;

    private string RoutingRule => $"iif {settings.TunnelDevice} table {RoutingTable}";

    private string KeyFile => Path.Combine(settings.Directory, "wireguard");

    internal bool HasKey => File.Exists(KeyFile);

    private string ReadKey() => Encoding.ASCII.GetString(settings.ReadSecret(KeyFile));

    /// <returns>empty when this host cannot encrypt</returns>
    internal async Task<string> PublicKeyAsync(CancellationToken ct)
    {
        if (!await HasWireGuardAsync(ct))
            return "";
        if (!HasKey)
        {
            var key = await tools.RunAsync("", ["wg", "genkey"], ct);
            Directory.CreateDirectory(settings.Directory);
            settings.WriteSecret(KeyFile, Encoding.ASCII.GetBytes(key));
        }
        return (await tools.RunAsync("", ["wg", "pubkey"], ReadKey(), ct)).Trim();
    }

    /// <param name="local">this node's ordinary IP address for the traffic between nodes</param>
    /// <param name="mtu">the underlay MTU</param>
    internal async Task ApplyAsync(
        NetworkView view, IPAddress local, int mtu, ImmutableArray<HostDevice> devices, CancellationToken ct)
    {
        var existing = devices.FirstOrDefault(device => device.Name == settings.TunnelDevice);
        _obsoleteAddress = null;
        if (!DataTransport.Encrypts(view))
        {
            if (existing is not null)
                await RemoveAsync(devices, ct);
            return;
        }
        if (existing is null)
            await CreateAsync(ct);
        var configuration = DataTransport.Configuration(view, ReadKey().Trim());
        await tools.RunAsync(
            settings.HostNetns, ["wg", "syncconf", settings.TunnelDevice, "/dev/stdin"], configuration, ct);
        var family = local.AddressFamily;
        var address = $"{TunnelAddresses.OnHost(view.Self, family)}/{TunnelAddresses.HostRange(family).PrefixLength}";
        await IpAsync(family, $"""
            link set {settings.TunnelDevice} mtu {mtu - DataTransport.Overhead} up
            addr replace {address} dev {settings.TunnelDevice}
            route replace local default dev {settings.TunnelDevice} table {RoutingTable}
            """, ct);

        // If a firewall reload removes the translation, packets arrive for the inner address, which the host does not
        // have. This rule delivers them anyway, through the local default route above. It has the protocol "kernel",
        // because systemd-networkd deletes all other foreign rules.
        if (!await HasRuleAsync(family, ct))
            await IpAsync(family, $"rule add {RoutingRule} protocol kernel", ct);
        await tools.NftAsync(
            settings.HostNetns, TunnelAddresses.Rules([.. view.Nodes.Keys], family, settings.TunnelDevice), ct);
        _obsoleteAddress = ObsoleteNetworkSetup.FindTunnelAddress(existing, view.Self, family);

        // Loose rp_filter: decrypted packets have the nodes' addresses, which are routed through other devices.
        await tools.RunAsync(
            settings.HostNetns, ["sh", "-c", "echo 2 >\"/proc/sys/net/ipv4/conf/$0/rp_filter\"", settings.TunnelDevice],
            ct);
    }

    /// <summary>Call it only once overlay traffic no longer uses the device's obsolete address and routes.</summary>
    internal async Task RemoveObsoleteAddressAsync(CancellationToken ct)
    {
        if (_obsoleteAddress is null)
            return;
        var commands = ObsoleteNetworkSetup.RemoveTunnelAddress(_obsoleteAddress, settings.TunnelDevice);
        await IpAsync(_obsoleteAddress.AddressFamily, commands, ct);
        _obsoleteAddress = null;
    }

    internal async Task RemoveAsync(ImmutableArray<HostDevice> devices, CancellationToken ct)
    {
        if (devices.Any(device => device.Name == settings.TunnelDevice))
            await tools.RunAsync(settings.HostNetns, ["ip", "link", "del", settings.TunnelDevice], ct);
        await tools.NftAsync(settings.HostNetns, Nftables.DeleteTable(TunnelAddresses.Table), ct);
        foreach (var family in new[] { AddressFamily.InterNetwork, AddressFamily.InterNetworkV6 })
            if ((family == AddressFamily.InterNetwork || settings.HasIpv6) && await HasRuleAsync(family, ct))
                await IpAsync(family, $"rule del {RoutingRule}", ct);
    }

    private async Task<bool> HasRuleAsync(AddressFamily family, CancellationToken ct) =>
        (await IpAsync(family, $"rule show {RoutingRule}", ct)).Length > 0;

    private Task<string> IpAsync(AddressFamily family, string commands, CancellationToken ct) => tools.RunAsync(
        settings.HostNetns, ["ip", family == AddressFamily.InterNetwork ? "-4" : "-6", "-batch", "-"], commands + "\n",
        ct);

    private async Task CreateAsync(CancellationToken ct)
    {
        var (program, device) = (settings.WireGuardProgram, settings.TunnelDevice);
        ImmutableArray<string> command = program.Length == 0
            ? ["ip", "link", "add", device, "type", "wireguard"]
            : ["sh", "-c", "exec \"$0\" \"$1\" </dev/null >/dev/null 2>&1", program, device];
        await tools.RunAsync(settings.HostNetns, command, ct);
    }

    internal async Task<bool> HasWireGuardAsync(CancellationToken ct)
    {
        if (!Environment.IsPrivilegedProcess || !ProgramFiles.Has("wg"))
            return false;
        if (settings.WireGuardProgram.Length > 0)
            return File.Exists(settings.WireGuardProgram);
        ImmutableArray<string> test = ["unshare", "--net", "--", "ip", "link", "add", "wg0", "type", "wireguard"];
        return await tools.TryRunAsync("", test, "", ct) is not null;
    }
}
