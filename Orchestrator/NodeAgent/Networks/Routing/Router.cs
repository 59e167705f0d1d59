using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using Microsoft.Extensions.Logging;
using Orchestrator.NodeAgent.Networks.Firewall;
using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.NodeAgent.Networks.Routing;

/// <summary>The network namespace that routes a node's overlay traffic. A veth pair, the uplink, connects it to the
/// host (<c>up0</c> inside, <c>sn0</c> on the host). The VXLAN device <c>vx0</c> connects it to the other nodes'
/// routers. A partial setup left by a killed daemon is completed or recreated.</summary>
/// <remarks>Policy routing follows the <see cref="PacketMarks"/>: table 101 leads to the host, and table 100 returns
/// replies to other nodes. The next hop of table 100 is a placeholder, whose MAC <see cref="MacRewriter"/> replaces
/// with that of the node in the packet's mark.</remarks>
internal sealed partial class Router(
    NetworkTools tools, NodeNetworkSettings settings, RouterNamespace netns, ILogger logger)
{
    private const string OwnerTag = "swarmnet ";
    private const string VxlanNextHop = "169.254.255.255";

    /// <summary>Writes only changed values, because writing some sysctls has side effects.</summary>
    private static readonly ImmutableArray<string> SetSysctls =
    [
        "sh", "-c", """
            while read -r path value; do
              file="/proc/sys/$path"
              [ -e "$file" ] || continue
              [ "$(cat "$file")" = "$value" ] || echo "$value" >"$file" || exit 1
            done
            """,
    ];

    private const string HostSettings = """
        net/ipv4/conf/sn0/route_localnet 1
        net/ipv6/conf/sn0/disable_ipv6 0

        """;

    /// <summary><c>tcp_migrate_req</c> keeps pending connections when the DNS server or proxy is replaced.</summary>
    private const string RouterSettings = """
        net/ipv4/tcp_migrate_req 1
        net/ipv4/ip_forward 1
        net/ipv4/conf/all/rp_filter 0
        net/ipv4/conf/default/rp_filter 0
        net/ipv4/conf/all/accept_local 1
        net/ipv4/conf/all/send_redirects 0
        net/ipv4/conf/default/send_redirects 0
        net/ipv6/conf/all/disable_ipv6 0
        net/ipv6/conf/default/disable_ipv6 0
        net/ipv6/conf/all/forwarding 1
        net/ipv6/conf/default/accept_dad 0

        """;

    internal string Netns => netns.Path;

    private string[] FamilyOptions => settings.HasIpv6 ? ["-4", "-6"] : ["-4"];

    /// <summary>Checks the settings that can break without a notification on the host. Spawns no process.</summary>
    internal bool IsIntact() => HasVxlanNextHop() && HasDefaultRoute()
        && NamespaceThread.ReadText(settings.HostNetns, "/proc/sys/net/ipv4/conf/sn0/route_localnet") == "1\n";

    internal IEnumerable<string> ReadDeviceNames() => NamespaceThread.ReadText(Netns, "/proc/thread-self/net/dev")
        .Split('\n').Where(line => line.Contains(':')).Select(line => line[..line.IndexOf(':')].Trim());

    /// <exception cref="NetworkException">another daemon manages the host's networks</exception>
    internal async Task<RouterObservation> ObserveAsync(CancellationToken ct)
    {
        var owner = await OwnerAsync(ct);
        if (!MayManage(owner))
            throw new NetworkException(
                $"the networks of this host belong to the daemon with the data directory {owner}: only one daemon per "
                + "host can manage networks");
        var devices = owner == settings.DataDirectory ? await RouterDevicesAsync(ct) : [];
        var (uplink, vxlan) = (devices.GetValueOrDefault("up0"), devices.GetValueOrDefault("vx0"));
        // A device that was down has lost its routes and neighbors, so it counts as incomplete. A read of /proc can
        // miss an entry, so "ip route" must confirm the loss before the device is recreated.
        var isIncomplete = vxlan is not null && !HasVxlanNextHop()
            && (await ReadAsync(["ip", "-4", "-j", "route", "show", "table", "all", "via", VxlanNextHop], ct)).IsEmpty;
        var vxlanAlias = isIncomplete ? "" : vxlan?.Alias ?? "";
        return new(Exists: uplink is not null, uplink is { IsUp: true }, HasVxlan: vxlan is not null, vxlanAlias);
    }

    /// <summary>Creates the router and its uplink, after removing any remains of an earlier one.</summary>
    internal async Task CreateAsync(CancellationToken ct)
    {
        await RemoveAsync(ct);
        await tools.RunAsync("", [.. netns.Mounts, "ip", "netns", "add", netns.Name], ct);
        await tools.BatchAsync(settings.HostNetns, "ip", $"link add sn0 type veth peer name up0 netns {Netns}\n", ct);
        await ConfigureAsync(ct);

        // The alias is set last: a router without it is incomplete, and is recreated.
        await tools.RunAsync(
            settings.HostNetns, ["ip", "link", "set", "sn0", "alias", OwnerTag + settings.DataDirectory], ct);
    }

    internal async Task ReconfigureAsync(CancellationToken ct)
    {
        await ConfigureAsync(ct);
        if ((await RouterDevicesAsync(ct)).ContainsKey("vx0"))
            await MacRewriter.InstallAsync(tools, netns.Path, ct);
    }

    /// <summary>Restores host settings that were changed externally. Idempotent.</summary>
    internal async Task RepairHostAsync(CancellationToken ct)
    {
        await tools.RunAsync(settings.HostNetns, SetSysctls, HostSettings, ct);
        await new HostForwarding(tools, settings).EnableAsync(ct);
        // Like route_localnet for IPv4, this lets sn0 deliver the replies to clients that use a published port on ::1.
        var loopback = settings.HasIpv6 ? "route replace local ::1 dev sn0 table local metric 4096\n" : "";
        await tools.BatchAsync(settings.HostNetns, "ip", "link set sn0 up\n" + loopback, ct);
    }

    /// <summary>Creates the VXLAN device, which must not exist yet.</summary>
    internal async Task CreateVxlanAsync(VxlanSpec vxlan, CancellationToken ct)
    {
        // The device's UDP socket stays in the namespace in which it is created.
        var device = $"link add vx0 netns {netns.Path} address {OverlayAddresses.Mac(vxlan.Self)} mtu {vxlan.Mtu}";
        var local = vxlan.Local is null ? "" : $" local {vxlan.Local}";
        await tools.BatchAsync(
            settings.HostNetns, "ip",
            $"{device} type vxlan id {OverlayAddresses.Vxlan} dstport {vxlan.Port}{local} nolearning\n", ct);
        await MacRewriter.InstallAsync(tools, netns.Path, ct);
        await tools.BatchAsync(netns.Path, "ip", $"""
            addr add {OverlayAddresses.NextHop4(vxlan.Self)}/{OverlayAddresses.NextHopPrefix} dev vx0
            link set vx0 up
            neigh replace {VxlanNextHop} lladdr {OverlayAddresses.PlaceholderMac} dev vx0 nud permanent
            route replace default via {VxlanNextHop} dev vx0 onlink table 100

            """ + (settings.HasIpv6 ? $"""
            neigh replace fe80::ffff lladdr {OverlayAddresses.PlaceholderMac} dev vx0 nud permanent
            route replace default via fe80::ffff dev vx0 onlink table 100

            """ : ""), ct);
        await tools.RunAsync(netns.Path, ["ip", "link", "set", "vx0", "alias", $"{vxlan}"], ct);
    }

    /// <summary>Changes the MTU without interrupting traffic.</summary>
    internal Task SetVxlanMtuAsync(VxlanSpec vxlan, CancellationToken ct) =>
        tools.BatchAsync(netns.Path, "ip", $"link set vx0 mtu {vxlan.Mtu} alias \"{vxlan}\"\n", ct);

    internal Task DeleteVxlanAsync(CancellationToken ct) =>
        tools.RunAsync(netns.Path, ["ip", "link", "del", "vx0"], ct);

    /// <summary>Lists the existing nftables chains, routes to other nodes and gateway addresses, for cleanup.</summary>
    internal async Task<RouterLeftovers> ListLeftoversAsync(CancellationToken ct)
    {
        var entries = new SortedDictionary<string, KernelEntry>(StringComparer.Ordinal);
        foreach (var family in FamilyOptions)
            foreach (var route in await ReadAsync(["ip", family, "-j", "route", "show", "dev", "vx0"], ct))
                if (Text(route, "gateway") is { Length: > 0 } hop && IPAddress.TryParse(Text(route, "dst"), out var to))
                    entries[$"route {to}"] = new(Create: "", Delete: $"route del {to} via {hop} dev vx0", hop);
        foreach (var device in await ReadAsync(["ip", "-4", "-j", "addr", "show", "dev", "lo"], ct))
            foreach (var address in device.GetProperty("addr_info").EnumerateArray())
            {
                var gateway = Text(address, "local");
                if (gateway != OverlayAddresses.DnsAddress && gateway != "127.0.0.1")
                    entries[$"addr {gateway}"] = new(Create: "", Delete: $"addr del {gateway}/32 dev lo");
            }
        return new RouterLeftovers(await ListChainsAsync(ct), entries);
    }

    private async Task<ImmutableArray<string>> ListChainsAsync(CancellationToken ct)
    {
        var listing = await tools.RunAsync(netns.Path, ["nft", "-j", "list", "chains"], ct);
        return [.. Nftables.ObjectsIn(listing).Where(listed => listed.Name == "chain").Select(listed => listed.Value)
            .Where(chain => Text(chain, "table") == "sn" && Text(chain, "family") == "inet")
            .Select(chain => Text(chain, "name"))];
    }

    /// <summary>For removals of things that may already be gone, or still be in use. Only logs a failure.</summary>
    internal async Task<bool> TryCleanUpAsync(ImmutableArray<string> command, string input, CancellationToken ct)
    {
        try
        {
            await tools.RunAsync(netns.Path, command, input, ct);
            return true;
        }
        catch (NetworkException e)
        {
            LogRemovalFailed(logger, e.Message);
            return false;
        }
    }

    /// <returns>whether no other daemon manages the host's networks</returns>
    internal async Task<bool> IsFreeAsync(CancellationToken ct) => MayManage(await OwnerAsync(ct));

    internal async Task RemoveAsync(CancellationToken ct)
    {
        // Deleted first, because the kernel removes it asynchronously once its peer's namespace is deleted.
        if ((await DevicesAsync(settings.HostNetns, ct)).ContainsKey("sn0"))
            await tools.RunAsync(settings.HostNetns, ["ip", "link", "del", "sn0"], ct);
        if (File.Exists(netns.Path))
        {
            // Processes may keep the namespace alive for a while, and vx0 would keep its UDP port bound.
            if ((await RouterDevicesAsync(ct)).ContainsKey("vx0"))
                await DeleteVxlanAsync(ct);
            await tools.RunAsync("", [.. netns.Mounts, "ip", "netns", "del", netns.Name], ct);
        }
    }

    private bool HasVxlanNextHop() => NamespaceThread.ReadText(Netns, "/proc/thread-self/net/arp")
        .Contains($"\n{VxlanNextHop} ", StringComparison.Ordinal);

    /// <summary>Reads only the header and the default route, which is first. The table grows with the tasks.</summary>
    private bool HasDefaultRoute() => NamespaceThread.ReadText(Netns, "/proc/thread-self/net/route", maxLines: 2)
        .Contains("\nup0\t00000000\t", StringComparison.Ordinal);

    /// <summary>Also true if the owner's data directory is gone, because that daemon will not return.</summary>
    private bool MayManage(string? owner) =>
        owner is null || owner == settings.DataDirectory || !Directory.Exists(owner);

    /// <summary>Idempotent. <see cref="Uplink"/> adds the addresses and routes that depend on the host.</summary>
    private async Task ConfigureAsync(CancellationToken ct)
    {
        await RepairHostAsync(ct);
        await tools.RunAsync(netns.Path, SetSysctls, RouterSettings, ct);
        await tools.BatchAsync(netns.Path, "ip", $"""
            link set lo up
            addr replace {OverlayAddresses.DnsAddress}/32 dev lo
            addr replace {OverlayAddresses.Router4}/30 dev up0
            link set up0 up

            """, ct);
        foreach (var family in FamilyOptions)
            await AddPolicyRulesAsync(family, ct);
    }

    /// <summary>Routes packets by the marks that <see cref="RouterRules"/> sets. The local table moves from priority 0
    /// to 200. Otherwise a reply to a client with one of the router's addresses would stay in the router.</summary>
    private async Task AddPolicyRulesAsync(string family, CancellationToken ct)
    {
        var existing = (await ReadAsync(["ip", family, "-j", "rule", "show"], ct))
            .Select(rule => rule.GetProperty("priority").GetInt32()).ToHashSet();
        var missing = new (int Priority, string Rule)[]
        {
            (100, $"fwmark {PacketMarks.ToHost}/{PacketMarks.ToHost} lookup 101"),
            (101, "not fwmark 0/0xffff lookup 100"), // the low 16 bits are a node's number
            (200, "lookup local"),
        }.Where(rule => !existing.Contains(rule.Priority));
        var text = string.Concat(missing.Select(rule => $"rule add pref {rule.Priority} {rule.Rule}\n"))
            + (existing.Contains(0) ? "rule del pref 0\n" : "");
        if (text.Length > 0)
            await tools.RunAsync(netns.Path, ["ip", family, "-batch", "-"], text, ct);
    }

    /// <returns>the data directory of the daemon that owns the router; null if there is no complete router</returns>
    private async Task<string?> OwnerAsync(CancellationToken ct) =>
        (await DevicesAsync(settings.HostNetns, ct)).GetValueOrDefault("sn0")?.Alias is { } alias
            && alias.StartsWith(OwnerTag, StringComparison.Ordinal)
            ? alias[OwnerTag.Length..]
            : null;

    /// <summary>Tolerates a namespace that a killed daemon only partially created.</summary>
    private async Task<Dictionary<string, NetworkLink>> RouterDevicesAsync(CancellationToken ct)
    {
        try
        {
            return await DevicesAsync(netns.Path, ct);
        }
        catch (NetworkException)
        {
            return [];
        }
    }

    private async Task<Dictionary<string, NetworkLink>> DevicesAsync(string netnsPath, CancellationToken ct) =>
        (await NetworkLink.ListAsync(tools, netnsPath, filter: [], ct)).ToDictionary(link => link.Name);

    private async Task<ImmutableArray<JsonElement>> ReadAsync(ImmutableArray<string> command, CancellationToken ct)
    {
        var output = await tools.RunAsync(netns.Path, command, ct);
        return output.Length == 0 ? [] : [.. JsonElement.Parse(output).EnumerateArray()];
    }

    private static string Text(JsonElement element, string name) =>
        element.TryGetProperty(name, out var value) ? value.GetString() ?? "" : "";

    [LoggerMessage(LogLevel.Debug, "Network resource is already removed or still in use: {What}")]
    private static partial void LogRemovalFailed(ILogger logger, string what);
}

/// <param name="Exists">the router exists, with everything that was connected to it</param>
/// <param name="IsUp">its interface to the host is up</param>
/// <param name="VxlanAlias">the device's <see cref="VxlanSpec"/> as text; empty if it is missing or incomplete</param>
internal sealed record RouterObservation(bool Exists, bool IsUp, bool HasVxlan, string VxlanAlias);

/// <summary>The chains and routes that a previous daemon left in a router.</summary>
internal sealed record RouterLeftovers(ImmutableArray<string> Chains, SortedDictionary<string, KernelEntry> Routes);

/// <summary>The settings of the VXLAN device. Their text form is stored as the device's alias.</summary>
/// <param name="Self">number of this node</param>
/// <param name="Port">the local UDP port</param>
/// <param name="Local">the source address; null to follow the host's routes</param>
/// <param name="Mtu">the MTU of tasks</param>
internal sealed record VxlanSpec(int Self, int Port, IPAddress? Local, int Mtu)
{
    /// <summary>VXLAN's overhead in bytes, including the outer headers.</summary>
    private const int Overhead4 = 50;
    private const int Overhead6 = 70;

    internal static int MtuOver(int device, AddressFamily family) =>
        device - (family == AddressFamily.InterNetwork ? Overhead4 : Overhead6);

    /// <summary>Whether the device with this alias differs at most in its MTU.</summary>
    internal bool CanReuse(string alias) => alias.Split(" mtu@")[0] == ToString().Split(" mtu@")[0];

    public override string ToString() =>
        string.Create(CultureInfo.InvariantCulture, $"self@{Self} port@{Port} local@{Local} mtu@{Mtu}");
}
