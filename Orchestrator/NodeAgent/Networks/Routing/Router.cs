using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using Orchestrator.NodeAgent.Networks.Firewall;
using Orchestrator.NodeAgent.Networks.HelperProcess;
using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.NodeAgent.Networks.Routing;

/// <summary>
/// The router's namespace with its two ways out: a pair of interfaces to the host, and a VXLAN device to the other
/// routers. Whatever a daemon that was killed has left is completed or made anew.
/// </summary>
internal sealed class Router(NetworkPrograms programs, NodeNetworkSettings settings, RouterNamespace space)
{
    private const string Mark = "swarmnet ";
    private const string LinkNeighbor = "169.254.255.255";
    private static readonly ImmutableArray<string> Ip = ["ip", "-batch", "-"];

    /// <summary>Writes only what differs: some settings do more than they say when they are written.</summary>
    private static readonly ImmutableArray<string> Set =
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

    /// <summary>
    /// With <c>tcp_migrate_req</c> who is about to connect to a <see cref="Helper"/> that ends is handed to the next.
    /// </summary>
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

    internal string Space => space.Path;

    /// <summary>Checks, without starting a program, what can break without a notification on the host.</summary>
    internal bool IsIntact() => HasLinkNeighbor() && HasDefaultRoute()
        && NamespaceThread.ReadText(settings.HostSpace, "/proc/sys/net/ipv4/conf/sn0/route_localnet") == "1\n";

    internal IEnumerable<string> ReadLinkNames() => NamespaceThread.ReadText(Space, "/proc/thread-self/net/dev")
        .Split('\n').Where(line => line.Contains(':')).Select(line => line[..line.IndexOf(':')].Trim());

    /// <exception cref="NetworkException">another daemon has the host's networks</exception>
    internal async Task<RouterSight> SeeAsync(CancellationToken ct)
    {
        var owner = await OwnerAsync(ct);
        if (!IsOurs(owner))
            throw new NetworkException(
                $"the networks of this host belong to the daemon with the data directory {owner}: only one daemon per "
                + "host can manage networks");
        var devices = owner == settings.DataDirectory ? await InsideAsync(ct) : [];
        var (uplink, link) = (devices.GetValueOrDefault("up0"), devices.GetValueOrDefault("vx0"));
        // A device that was down has lost its routes and neighbors, so it counts as incomplete. A read of /proc can
        // miss an entry, which alone must not replace the device.
        var isIncomplete = link is not null && !HasLinkNeighbor()
            && (await ReadAsync(["ip", "-4", "-j", "route", "show", "table", "all", "via", LinkNeighbor], ct)).IsEmpty;
        return new(uplink is not null, uplink is { IsUp: true }, isIncomplete ? "" : link?.Alias);
    }

    /// <summary>Makes it anew, unless it stands; sets all that it needs in both cases.</summary>
    internal async Task MakeAsync(bool stands, CancellationToken ct)
    {
        if (!stands)
        {
            await RemoveAsync(ct);
            await programs.RunAsync("", [.. space.Mounts, "ip", "netns", "add", space.Name], "", ct);
            await programs.RunAsync(
                settings.HostSpace, Ip, $"link add sn0 type veth peer name up0 netns {space.Path}\n", ct);
        }
        await ConfigureAsync(ct);
        if (stands && (await InsideAsync(ct)).ContainsKey("vx0"))
            await FrameAddresses.InstallAsync(programs, space.Path, ct);

        // The mark comes last: without it all this is made anew.
        if (!stands)
            await programs.RunAsync(
                settings.HostSpace, ["ip", "link", "set", "sn0", "alias", Mark + settings.DataDirectory], "", ct);
    }

    /// <summary>What others may have set otherwise on the host. Changes nothing when all is well.</summary>
    internal async Task KeepHostAsync(CancellationToken ct)
    {
        await programs.RunAsync(settings.HostSpace, Set, HostSettings, ct);
        await new HostForwarding(programs, settings).EnableAsync(ct);
        var loopback = settings.HasIpv6 ? "route replace local ::1 dev sn0 table local metric 4096\n" : "";
        await programs.RunAsync(settings.HostSpace, Ip, "link set sn0 up\n" + loopback, ct);
    }

    /// <summary>Makes the way to the other routers; there is none.</summary>
    internal async Task MakeLinkAsync(DataLink link, CancellationToken ct)
    {
        // Its outer side stays where it is made.
        var device = $"link add vx0 netns {space.Path} address {OverlayAddresses.Mac(link.Self)} mtu {link.Mtu}";
        var local = link.Local is null ? "" : $" local {link.Local}";
        await programs.RunAsync(
            settings.HostSpace, Ip,
            $"{device} type vxlan id {OverlayAddresses.Vxlan} dstport {link.Port}{local} nolearning\n", ct);
        await FrameAddresses.InstallAsync(programs, space.Path, ct);
        await programs.RunAsync(space.Path, Ip, $"""
            addr add {OverlayAddresses.Hop4(link.Self)}/{OverlayAddresses.HopPrefix} dev vx0
            link set vx0 up
            neigh replace {LinkNeighbor} lladdr 02:73:6e:00:ff:ff dev vx0 nud permanent
            route replace default via {LinkNeighbor} dev vx0 onlink table 100

            """ + (settings.HasIpv6 ? """
            neigh replace fe80::ffff lladdr 02:73:6e:00:ff:ff dev vx0 nud permanent
            route replace default via fe80::ffff dev vx0 onlink table 100

            """ : ""), ct);
        await programs.RunAsync(space.Path, ["ip", "link", "set", "vx0", "alias", $"{link}"], "", ct);
    }

    /// <summary>Changes the MTU without interrupting traffic.</summary>
    internal Task ResizeLinkAsync(DataLink link, CancellationToken ct) =>
        programs.RunAsync(space.Path, Ip, $"link set vx0 mtu {link.Mtu} alias \"{link}\"\n", ct);

    internal Task EndLinkAsync(CancellationToken ct) =>
        programs.RunAsync(space.Path, ["ip", "link", "del", "vx0"], "", ct);

    /// <summary>Names of the chains that are there, and all that leads to other nodes or is a gateway.</summary>
    internal async Task<RouterRemains> RemainsAsync(CancellationToken ct)
    {
        var left = new SortedDictionary<string, LinkEntry>(StringComparer.Ordinal);
        foreach (var family in settings.HasIpv6 ? new[] { "-4", "-6" } : ["-4"])
            foreach (var route in await ReadAsync(["ip", family, "-j", "route", "show", "dev", "vx0"], ct))
                if (Text(route, "gateway") is { Length: > 0 } hop && IPAddress.TryParse(Text(route, "dst"), out var to))
                    left[$"route {to}"] = new LinkEntry("", $"route del {to} via {hop} dev vx0", hop);
        foreach (var device in await ReadAsync(["ip", "-4", "-j", "addr", "show", "dev", "lo"], ct))
            foreach (var address in device.GetProperty("addr_info").EnumerateArray())
                if (Text(address, "local") is var own && own != OverlayAddresses.Names && own != "127.0.0.1")
                    left[$"addr {own}"] = new LinkEntry("", $"addr del {own}/32 dev lo");
        var chains = await programs.RunAsync(space.Path, ["nft", "-j", "list", "chains"], "", ct);
        using var document = JsonDocument.Parse(chains);
        return new RouterRemains(
            [
                .. document.RootElement.GetProperty("nftables").EnumerateArray()
                    .Where(item => item.TryGetProperty("chain", out var chain) && Text(chain, "table") == "sn"
                        && Text(chain, "family") == "inet")
                    .Select(item => Text(item.GetProperty("chain"), "name")),
            ], left);
    }

    /// <returns>whether no other daemon has the host's networks</returns>
    internal async Task<bool> IsFreeAsync(CancellationToken ct) => IsOurs(await OwnerAsync(ct));

    /// <summary>Nothing of it is left; does nothing when there is nothing.</summary>
    internal async Task RemoveAsync(CancellationToken ct)
    {
        // First, since it goes by itself some time after the namespace of its other end.
        if ((await DevicesAsync(settings.HostSpace, ct)).ContainsKey("sn0"))
            await programs.RunAsync(settings.HostSpace, ["ip", "link", "del", "sn0"], "", ct);
        if (File.Exists(space.Path))
        {
            // The namespace may live on for a while with whoever is in it; the device would keep its port.
            if ((await InsideAsync(ct)).ContainsKey("vx0"))
                await EndLinkAsync(ct);
            await programs.RunAsync("", [.. space.Mounts, "ip", "netns", "del", space.Name], "", ct);
        }
    }

    private bool HasLinkNeighbor() => NamespaceThread.ReadText(Space, "/proc/thread-self/net/arp")
        .Contains($"\n{LinkNeighbor} ", StringComparison.Ordinal);

    /// <summary>The default route follows the header. The rest of the table grows with the number of tasks.</summary>
    private bool HasDefaultRoute() => NamespaceThread.ReadText(Space, "/proc/thread-self/net/route", maxLines: 2)
        .Contains("\nup0\t00000000\t", StringComparison.Ordinal);

    /// <summary>A daemon whose data directory is gone does not come back.</summary>
    private bool IsOurs(string? owner) =>
        owner is null || owner == settings.DataDirectory || !Directory.Exists(owner);

    /// <summary>Idempotent. <see cref="Uplink"/> adds the addresses and routes that depend on the host.</summary>
    private async Task ConfigureAsync(CancellationToken ct)
    {
        await KeepHostAsync(ct);
        await programs.RunAsync(space.Path, Set, RouterSettings, ct);
        await programs.RunAsync(space.Path, Ip, $"""
            link set lo up
            addr replace {OverlayAddresses.Names}/32 dev lo
            addr replace {OverlayAddresses.Router4}/30 dev up0
            link set up0 up

            """, ct);
        foreach (var family in settings.HasIpv6 ? new[] { "-4", "-6" } : ["-4"])
            await DirectAsync(family, ct);
    }

    /// <summary>Answers to clients go by their mark, before the router's own addresses: a client may have one of them.
    /// </summary>
    private async Task DirectAsync(string family, CancellationToken ct)
    {
        var rules = (await ReadAsync(["ip", family, "-j", "rule", "show"], ct))
            .Select(rule => rule.GetProperty("priority").GetInt32()).ToHashSet();
        var missing = new (int Priority, string Rule)[]
        {
            (100, "fwmark 0x20000/0x20000 lookup 101"), (101, "not fwmark 0/0xffff lookup 100"), (200, "lookup local"),
        }.Where(rule => !rules.Contains(rule.Priority)).Select(rule => $"rule add pref {rule.Priority} {rule.Rule}\n");
        var text = string.Concat(missing) + (rules.Contains(0) ? "rule del pref 0\n" : "");
        if (text.Length > 0)
            await programs.RunAsync(space.Path, ["ip", family, "-batch", "-"], text, ct);
    }

    /// <returns>data directory of the daemon that has the host's networks; null when none has finished them</returns>
    private async Task<string?> OwnerAsync(CancellationToken ct) =>
        (await DevicesAsync(settings.HostSpace, ct)).GetValueOrDefault("sn0")?.Alias is { } alias
            && alias.StartsWith(Mark, StringComparison.Ordinal)
            ? alias[Mark.Length..]
            : null;

    /// <summary>A daemon may have been killed before its namespace was one.</summary>
    private async Task<Dictionary<string, Device>> InsideAsync(CancellationToken ct)
    {
        try
        {
            return await DevicesAsync(space.Path, ct);
        }
        catch (NetworkException)
        {
            return [];
        }
    }

    private async Task<Dictionary<string, Device>> DevicesAsync(string where, CancellationToken ct)
    {
        var links = await programs.RunAsync(where, ["ip", "-j", "link", "show"], "", ct);
        using var document = JsonDocument.Parse(links);
        return document.RootElement.EnumerateArray().Where(link => link.TryGetProperty("ifname", out _))
            .ToDictionary(link => Text(link, "ifname"), link => new Device(
                Text(link, "ifalias"), link.GetProperty("flags").EnumerateArray().Any(flag => flag.ValueEquals("UP"))));
    }

    private async Task<ImmutableArray<JsonElement>> ReadAsync(ImmutableArray<string> command, CancellationToken ct)
    {
        var output = await programs.RunAsync(space.Path, command, "", ct);
        using var document = JsonDocument.Parse(output.Length == 0 ? "[]" : output);
        return [.. document.RootElement.Clone().EnumerateArray()];
    }

    private static string Text(JsonElement element, string name) =>
        element.TryGetProperty(name, out var value) ? value.GetString() ?? "" : "";

    /// <param name="Alias">empty if it has none</param>
    private sealed record Device(string Alias, bool IsUp);
}

/// <summary>What is there of a router.</summary>
/// <param name="Stands">with all that was joined to it</param>
/// <param name="IsUp">its interface to the host is up</param>
/// <param name="Link">the <see cref="DataLink"/> that it has, empty for a half made one; null: none</param>
internal sealed record RouterSight(bool Stands, bool IsUp, string? Link);

/// <summary>What a router holds of a former daemon.</summary>
internal sealed record RouterRemains(ImmutableArray<string> Chains, SortedDictionary<string, LinkEntry> Links);

/// <summary>The device that joins the routers of all nodes.</summary>
/// <param name="Self">number of this node</param>
/// <param name="Port">UDP port where it takes frames</param>
/// <param name="Local">where its packets come from; null: as the host's routes say</param>
/// <param name="Mtu">longest packet of a task</param>
internal sealed record DataLink(int Self, int Port, IPAddress? Local, int Mtu)
{
    /// <summary>Of VXLAN, with the outer addresses.</summary>
    private const int Overhead4 = 50;
    private const int Overhead6 = 70;

    internal static int MtuOver(int device, AddressFamily family) =>
        device - (family == AddressFamily.InterNetwork ? Overhead4 : Overhead6);

    /// <summary>Whether the device with this alias differs at most in its MTU.</summary>
    internal bool CanReuse(string? alias) => alias?.Split(" mtu@")[0] == ToString().Split(" mtu@")[0];

    public override string ToString() =>
        string.Create(CultureInfo.InvariantCulture, $"self@{Self} port@{Port} local@{Local} mtu@{Mtu}");
}
