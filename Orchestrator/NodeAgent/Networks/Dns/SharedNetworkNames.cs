namespace Orchestrator.NodeAgent.Networks.Dns;

/// <summary>Gives each namespace its own DNS zone for a network that namespaces share. An unqualified name never
/// resolves to another namespace, so no service can capture the traffic of another team's service.</summary>
/// <param name="zones">the zones of the DNS table, to which this class adds those of the namespaces</param>
internal sealed class SharedNetworkNames(Dictionary<int, DnsZone> zones, NetworkView view)
{
    /// <summary>The suffix after <c>NAME.NAMESPACE</c>.</summary>
    internal const string Domain = "swarmnet.internal";

    private readonly Dictionary<(NetworkId, string), int> _zoneKeys = [];
    private readonly Dictionary<(NetworkId, string), Dictionary<string, AddressRecords>> _unqualified = [];

    /// <summary>Builds the names that all clients can resolve. Call it before <see cref="ZoneKeyOf"/>.</summary>
    public Dictionary<string, AddressRecords> QualifiedNamesOn(RoutedNetwork network)
    {
        var services = view.Services.Values.ToLookup(service => service.Namespace);
        var tasks = view.Tasks.Values.ToLookup(task => task.IsStandalone ? network.Namespace : task.Namespace);
        var names = new Dictionary<string, AddressRecords>(StringComparer.Ordinal);
        foreach (var ns in services.Select(group => group.Key).Union(tasks.Select(group => group.Key)))
        {
            _unqualified[(network.Id, ns)] = new DnsZoneBuilder(network).Build(services[ns], tasks[ns]);
            foreach (var (name, addresses) in _unqualified[(network.Id, ns)])
                names[$"{name}{SuffixOf(ns)}"] = addresses;
        }
        return names;
    }

    /// <summary>Returns the key of the client's zone in the DNS table, and creates the zone on first use. Such keys are
    /// negative, so that they cannot collide with network numbers.</summary>
    /// <param name="ns">the client's namespace; while it is unknown (null), only qualified names resolve</param>
    public int ZoneKeyOf(RoutedNetwork network, string? ns)
    {
        if (!network.IsShared || ns is null)
            return network.Number;
        if (_zoneKeys.TryGetValue((network.Id, ns), out var existingKey))
            return existingKey;
        var commonZone = zones[network.Number];
        // The new zone takes over the namespace's unqualified names, and adds all qualified names to them.
        var names = _unqualified.GetValueOrDefault((network.Id, ns)) ?? [];
        var suffix = SuffixOf(ns);
        // A reverse lookup returns a name with IsTask. For a task in the client's own namespace, that must be the
        // unqualified name, so the qualified one loses the flag.
        foreach (var (name, entry) in commonZone.Records)
            names[name] = name.EndsWith(suffix, StringComparison.Ordinal) ? entry with { IsTask = false } : entry;
        var key = -1 - _zoneKeys.Count;
        _zoneKeys[(network.Id, ns)] = key;
        zones[key] = commonZone with { Records = names, Namespace = Namespaces.FromStored(ns) };
        return key;
    }

    private static string SuffixOf(string ns) => $".{Namespaces.FromStored(ns)}.{Domain}";
}
