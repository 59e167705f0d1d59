using System.Net.Sockets;
using System.Text.RegularExpressions;

namespace Orchestrator.Core.Primitives.Firewalls;

/// <summary>Parses <c>firewall-cmd --list-all-zones</c>, and lists the commands that allow blocked traffic.</summary>
internal sealed partial class Firewalld(ILookup<string, string> report) : ActiveFirewall(report)
{
    /// <summary>The interfaces that lead to the tasks and to the overlay tunnel. They must be in a zone that accepts
    /// all traffic, because firewalld ignores the daemon's iptables rules.</summary>
    private static readonly string[] ClusterDevices = ["sn0", "sn1"];

    private readonly string _defaultZone = report["default-zone"].FirstOrDefault("");
    private readonly List<Zone> _zones = ReadZones(report["zones"]);

    public override string Name => "firewalld";

    private protected override bool Allows(Inbound traffic)
    {
        var ownZone = ZoneOf(traffic);
        // Without a known source, every zone that is bound to sources may apply.
        var zones = traffic.Source is null
            ? _zones.Where(zone => zone.Values("sources").Any()).Append(ownZone)
            : [ownZone];
        return zones.Any(zone => zone.AcceptsAll || zone.Ports.Any(traffic.IsTo) || zone.Lines.Any(IsAcceptingRule));

        bool IsAcceptingRule(string line) => RichRule().Match(line) is { Success: true, Groups: var rule }
            && (!rule["source"].Success || traffic.IsFrom(rule["source"].Value))
            && (!rule["port"].Success || traffic.IsTo($"{rule["port"].Value}/{rule["protocol"].Value}"));
    }

    /// <summary>Changes both the permanent and the runtime rules, because a reload would interrupt traffic.</summary>
    private protected override IEnumerable<string> CommandsToUnblock(IReadOnlyList<Inbound> blocked)
    {
        var changes = blocked.Select(traffic => $"--zone={ZoneOf(traffic).Name} {OptionFor(traffic)}").ToList();
        foreach (var device in ClusterDevices.Where(device => !ZoneOf(device).AcceptsAll))
            changes.Add($"--zone=trusted --change-interface={device}");
        return changes.SelectMany(change => new[] { $"firewall-cmd {change}", $"firewall-cmd --permanent {change}" });
    }

    private static string OptionFor(Inbound traffic)
    {
        if (traffic is not { Protocol: "udp", Source: { } source })
            return $"--add-port={traffic.Port}/{traffic.Protocol}";
        var family = source.AddressFamily == AddressFamily.InterNetworkV6 ? "ipv6" : "ipv4";
        return $"--add-rich-rule='rule family={family} source address={source} port port={traffic.Port} "
            + "protocol=udp accept'";
    }

    private Zone ZoneOf(Inbound traffic) =>
        _zones.Find(zone => traffic.Source is not null && zone.Values("sources").Any(traffic.IsFrom))
        ?? ZoneOf(InterfaceOf(traffic));

    private Zone ZoneOf(string? device) => _zones.Find(zone => zone.Values("interfaces").Contains(device))
        ?? _zones.Find(zone => zone.Name == _defaultZone) ?? new Zone("public", []);

    private static List<Zone> ReadZones(IEnumerable<string> lines)
    {
        var zones = new List<Zone>();
        foreach (var line in lines)
            if (ZoneName().Match(line) is { Success: true } name)
                zones.Add(new Zone(name.Value, []));
            else
                zones.LastOrDefault()?.Lines.Add(line.Trim());
        return zones;
    }

    [GeneratedRegex(@"^[\w/+-]+")]
    private static partial Regex ZoneName();

    [GeneratedRegex("""
        ^rule(?:\ (?:priority|family)="[^"]*")*(?:\ source\ address="(?<source>[^"]*)")?
        (?:\ port\ port="(?<port>[^"]*)"\ protocol="(?<protocol>\w+)")?\ accept$
        """, RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex RichRule();

    private sealed record Zone(string Name, List<string> Lines)
    {
        public bool AcceptsAll => Values("target").Contains("ACCEPT");

        /// <summary>Of the predefined services, only <c>docker-swarm</c> has the cluster's ports.</summary>
        public IEnumerable<string> Ports =>
            Values("ports").Concat(Values("services").Contains("docker-swarm") ? ["2377/tcp", "4789/udp"] : []);

        public IEnumerable<string> Values(string key) =>
            Lines.Find(line => line.StartsWith($"{key}:", StringComparison.Ordinal))?.Split(' ').Skip(1) ?? [];
    }
}
