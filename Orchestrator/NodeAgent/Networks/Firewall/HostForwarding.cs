using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.NodeAgent.Networks.Firewall;

/// <summary>Enables IP forwarding without turning the host into a router: a filter is installed first. An address
/// family for which the host already forwards packets is left unchanged.</summary>
/// <remarks>The nftables filter is saved in a file on tmpfs, which lasts until a reboot, like the sysctl. The file
/// tells a restarted daemon that swarmnet enabled forwarding, not the host's administrator.</remarks>
internal sealed class HostForwarding(NetworkTools tools, NodeNetworkSettings settings)
{
    private const string Table = "swarmnet_forward";

    /// <summary>A host that forwards IPv6 ignores router advertisements unless <c>accept_ra</c> is 2.</summary>
    private const string KeepAcceptingRa = """
        for file in ipv6/conf/*/accept_ra; do
          [ "$(cat "$file")" != 1 ] || echo 2 >"$file"
        done
        """;

    private static readonly Family Ipv4 = new("ip", 4, "ipv4/ip_forward", "forwarding");
    private static readonly Family Ipv6 = new("ip6", 6, "ipv6/conf/all/forwarding", "force_forwarding");

    private Family[] Families => settings.HasIpv6 ? [Ipv4, Ipv6] : [Ipv4];

    /// <summary>Also restores a filter that a firewall reload has removed.</summary>
    internal async Task EnableAsync(CancellationToken ct)
    {
        foreach (var family in Families)
        {
            var isOff = await ShellAsync($"cat {family.Sysctl}", ct) is ["0"];
            if (isOff)
                await TurnOnAsync(family, ct);
            else if (File.Exists(FileOf(family)))
                await LoadFilterAsync(family, ct);
        }
    }

    /// <summary>Disables the forwarding that swarmnet enabled, and its filter, unless others may rely on it.</summary>
    internal async Task RestoreAsync(CancellationToken ct)
    {
        foreach (var family in Families.Where(family => File.Exists(FileOf(family))))
        {
            // Others may rely on forwarding if the filter has exceptions, or if a bridge has an address.
            var withoutExceptions = Filter(family, forwardingDevices: [], lanBridges: []);
            if (await File.ReadAllTextAsync(FileOf(family), ct) != withoutExceptions
                || await ShellAsync(ListBridges(family), ct) is not [])
                continue;
            await ShellAsync($"echo 0 >{family.Sysctl}", ct);
            await tools.NftAsync(settings.HostNetns, Nftables.DeleteTable($"{family.Name} {Table}"), ct);
            File.Delete(FileOf(family));
        }
    }

    private async Task TurnOnAsync(Family family, CancellationToken ct)
    {
        if (family == Ipv4 && await IsEngineStartingAsync(ct))
            return;
        Directory.CreateDirectory(settings.MemoryDirectory);
        var forwardingDevices = await ShellAsync( // the DEVICE of each ipvN/conf/DEVICE/SYSCTL that is 1
            $"grep -slx 1 ipv{family.Version}/conf/*/{family.DeviceSysctl} | cut -d/ -f3", ct);
        var lanBridges = await ShellAsync( // all bridges but Docker's
            ListBridges(family) + " | sed -E '/^(docker.*|br-[0-9a-f]{12})$/d'", ct);
        await File.WriteAllTextAsync(FileOf(family), Filter(family, forwardingDevices, lanBridges), ct);
        await LoadFilterAsync(family, ct);
        await ShellAsync($"{(family == Ipv6 ? KeepAcceptingRa : "")}\necho 1 >{family.Sysctl}", ct);
    }

    private Task<string> LoadFilterAsync(Family family, CancellationToken ct) =>
        tools.RunAsync(settings.HostNetns, ["nft", "-f", FileOf(family)], ct);

    /// <summary>At boot, Docker enables IPv4 forwarding itself, with a default policy that the administrator's rules
    /// may rely on. Waiting for Docker keeps the result independent of which daemon starts first.</summary>
    private async Task<bool> IsEngineStartingAsync(CancellationToken ct) =>
        Environment.TickCount64 < settings.EngineBootTime.TotalMilliseconds
        && !(await ShellAsync("ls ipv4/conf", ct)).Contains("docker0");

    /// <summary>Lists the bridges with an address of the family. <c>ip -6 addr</c> cannot filter by type.</summary>
    private static string ListBridges(Family family) => $"""
        ip -br link show type bridge | while read -r name _; do
          [ -z "$(ip -{family.Version} -o addr show dev "$name" scope global)" ] || echo "$name"
        done
        """;

    /// <summary>The filter accepts the traffic of bridges that Docker, Podman or libvirt create later, because these
    /// programs would have enabled forwarding. Their guests are reached by DNAT (IPv4) or directly (IPv6).</summary>
    /// <param name="forwardingDevices">devices for which the administrator enabled forwarding individually</param>
    /// <param name="lanBridges">bridges that had an address while forwarding was off. With <c>br_netfilter</c>, even
    /// the frames that stay within such a bridge pass the forward hook</param>
    private static string Filter(Family family, string[] forwardingDevices, string[] lanBridges)
    {
        string[] accepted =
        [
            "ct state established,related", "ct status dnat", "oifname \"sn0\"", // sn0 is swarmnet's device
            .. forwardingDevices.Append("sn0").Select(device => $"iifname \"{device}\""),
            .. lanBridges.Select(bridge => $"iifname \"{bridge}\" oifname \"{bridge}\""),
            // Any bridge but a LAN bridge (meta iifkind, meta oifkind) is taken to belong to containers or VMs.
            .. (family == Ipv6 ? (string[])["iif", "oif"] : ["iif"]).Select(side => $"meta {side}kind \"bridge\""
                + string.Concat(lanBridges.Select(bridge => $" {side}name != \"{bridge}\""))),
        ];
        return $$"""
            add table {{family.Name}} {{Table}}
            flush table {{family.Name}} {{Table}}
            table {{family.Name}} {{Table}} {
              chain transit { type filter hook forward priority filter;
                {{string.Join("\n    ", accepted.Select(match => $"{match} accept"))}}
                drop
              }
            }

            """;
    }

    private string FileOf(Family family) => Path.Combine(
        settings.MemoryDirectory, $"forward-{family.Name}-{StableHash.Of(settings.DataDirectory):x16}");

    private async Task<string[]> ShellAsync(string script, CancellationToken ct) =>
        (await tools.RunAsync(settings.HostNetns, ["sh", "-c", $"cd /proc/sys/net || exit 1\n{script}"], ct))
            .Split([' ', '\n'], StringSplitOptions.RemoveEmptyEntries);

    /// <param name="DeviceSysctl">enables forwarding for one device while <paramref name="Sysctl"/> is 0</param>
    private sealed record Family(string Name, int Version, string Sysctl, string DeviceSysctl);
}
