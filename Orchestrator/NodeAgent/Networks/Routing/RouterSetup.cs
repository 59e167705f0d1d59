using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.NodeAgent.Networks.Routing;

/// <summary>Creates or repairs the router, which is the network namespace for overlay traffic, and its connections: the
/// uplink to the host, and the VXLAN device and the WireGuard tunnel to other nodes.</summary>
internal sealed partial class RouterSetup(
    NetworkTools tools, NodeNetworkSettings settings, Router router, ILogger logger)
{
    /// <summary>The kernel removes IPv6 from a device with a smaller MTU.</summary>
    private const int MinIpv6Mtu = 1280;

    private readonly Tunnel _tunnel = new(tools, settings);

    /// <summary>Null until this process has completed a setup.</summary>
    private VxlanSpec? _vxlan;

    internal Uplink Uplink { get; } = new(tools, settings, router.Netns);

    /// <summary>The MTU of the underlay network.</summary>
    internal int DeviceMtu { get; private set; } = UnderlayMtu.Ethernet;

    internal int TaskMtu => _vxlan?.Mtu ?? VxlanSpec.MtuOver(UnderlayMtu.Ethernet, AddressFamily.InterNetwork);

    /// <returns>whether the router or its VXLAN device is new, so that everything must be applied again</returns>
    internal async Task<bool> EnsureAsync(NetworkView view, CancellationToken ct)
    {
        var text = view.Nodes.TryGetValue(view.Self, out var self) ? self.Address : settings.DataAddress;
        if (!IPAddress.TryParse(text, out var address))
            throw new NetworkException("the managers have not sent this node's address yet");
        var devices = await HostDevice.ListAsync(tools, settings.HostNetns, ct);
        var underlayMtu = await UnderlayMtu.ReadAsync(tools, settings.HostNetns, view, address, devices, ct);
        var (deviceMtu, taskMtu) = MtusOf(underlayMtu, view, address);
        var local = devices.Any(device => device.Addresses.Contains(address)) ? address : null; // null behind NAT
        var vxlan = new VxlanSpec(view.Self, DataTransport.PortOf(view), local, taskMtu);

        // VXLAN and WireGuard may swap ports, so an outdated VXLAN device is removed before the tunnel is configured.
        var observed = await router.ObserveAsync(ct);
        var needsNewVxlan = !vxlan.CanReuse(observed.VxlanAlias);
        if (needsNewVxlan && observed.HasVxlan)
        {
            await router.TryCleanUpAsync(NetworkTools.Nft, RouterRules.DropWithoutLink, ct); // so that clients retry
            await router.DeleteVxlanAsync(ct);
        }
        await _tunnel.ApplyAsync(view, address, deviceMtu, devices, ct);
        await EnsureUplinkAsync(observed, devices, ct);
        if (needsNewVxlan)
            await router.CreateVxlanAsync(vxlan, ct);
        else if (observed.VxlanAlias != $"{vxlan}")
            await router.SetVxlanMtuAsync(vxlan, ct);

        if (!observed.Exists)
            LogRouterCreated(logger, router.Netns);
        else if (!observed.IsUp || observed.VxlanAlias.Length == 0)
            LogRouterRepaired(logger);
        (_vxlan, DeviceMtu) = (vxlan, deviceMtu);
        return !observed.Exists || needsNewVxlan;
    }

    /// <summary>Call it only once the router's and the host's rules use the new addresses.</summary>
    internal async Task RemoveReplacedAddressesAsync(CancellationToken ct)
    {
        await _tunnel.RemoveObsoleteAddressAsync(ct);
        await Uplink.ReleaseAsync(ct);
    }

    internal async Task RemoveAsync(CancellationToken ct)
    {
        _vxlan = null;
        await router.RemoveAsync(ct);
        await _tunnel.RemoveAsync(await HostDevice.ListAsync(tools, settings.HostNetns, ct), ct);
    }

    /// <summary>Sets up the router and its uplink: the veth pair to the host, whose end there is sn0.</summary>
    private async Task EnsureUplinkAsync(
        RouterObservation observed, ImmutableArray<HostDevice> devices, CancellationToken ct)
    {
        if (!observed.Exists)
            await router.CreateAsync(ct);
        else if (observed.IsUp && _vxlan is not null)
            await router.RepairHostAsync(ct);
        else
            await router.ReconfigureAsync(ct);
        var uplink = observed.Exists ? devices.FirstOrDefault(device => device.Name == "sn0") : null;
        await Uplink.ApplyAsync(uplink?.Addresses ?? [], ct);
    }

    /// <summary>Raises both MTUs if the task MTU is too low for IPv6. The host then fragments large packets.</summary>
    private (int Device, int Task) MtusOf(int mtu, NetworkView view, IPAddress address)
    {
        var taskMtu = VxlanSpec.MtuOver(
            DataTransport.Encrypts(view) ? mtu - DataTransport.Overhead : mtu, address.AddressFamily);
        return settings.HasIpv6 && taskMtu < MinIpv6Mtu ? (mtu + MinIpv6Mtu - taskMtu, MinIpv6Mtu) : (mtu, taskMtu);
    }

    [LoggerMessage(LogLevel.Information, "Networks are routed in namespace {Netns}")]
    private static partial void LogRouterCreated(ILogger logger, string netns);

    [LoggerMessage(LogLevel.Warning, "Restored an interface of the router, which was down or missing")]
    private static partial void LogRouterRepaired(ILogger logger);
}
