namespace Orchestrator.NodeAgent.Networks.Dns;

/// <summary>Gives each namespace its own DNS view of a network that namespaces share. An unqualified name never
/// resolves to another namespace, so no service can capture the traffic of another team's service.</summary>
internal sealed class SharedNetworkNames(DnsTable table, NetworkView networkState)
{
    /// <summary>The suffix after <c>NAME.NAMESPACE</c>.</summary>
    internal const string Domain = "swarmnet.internal";

    private readonly Dictionary<(NetworkId, string), int> _viewKeys = [];
    private readonly Dictionary<(NetworkId, string), Dictionary<string, NamedAddresses>> _unqualified = [];

    /// <summary>Builds the names that all clients can resolve. Call it before <see cref="ViewKeyOf"/>.</summary>
    public Dictionary<string, NamedAddresses> QualifiedNamesOn(RoutedNetwork network)
    {
        var services = networkState.Services.Values.ToLookup(service => service.Namespace);
        var tasks = networkState.Tasks.Values.ToLookup(task => task.IsStandalone ? network.Namespace : task.Namespace);
        var names = new Dictionary<string, NamedAddresses>(StringComparer.Ordinal);
        foreach (var ns in services.Select(group => group.Key).Union(tasks.Select(group => group.Key)))
        {
            _unqualified[(network.Id, ns)] = DnsTables.NamesOn(network, services[ns], tasks[ns]);
            foreach (var (name, addresses) in _unqualified[(network.Id, ns)])
                names[$"{name}{SuffixOf(ns)}"] = addresses;
        }
        return names;
    }

    /// <summary>Returns the key of the client's view in the DNS table, and creates the view on first use. View keys are
    /// negative, so that they cannot collide with network numbers.</summary>
    /// <param name="ns">the client's namespace; while it is unknown (null), only qualified names resolve</param>
    public int ViewKeyOf(RoutedNetwork network, string? ns)
    {
        if (!network.IsShared || ns is null)
            return network.Number;
        if (_viewKeys.TryGetValue((network.Id, ns), out var existingKey))
            return existingKey;
        var commonView = table.Networks[network.Number];
        // The new view takes over the namespace's unqualified names, and adds all qualified names to them.
        var names = _unqualified.GetValueOrDefault((network.Id, ns)) ?? [];
        var suffix = SuffixOf(ns);
        // IsTask marks the name for PTR records. Within the client's namespace, that must be the unqualified name.
        foreach (var (name, entry) in commonView.Names)
            names[name] = name.EndsWith(suffix, StringComparison.Ordinal) ? entry with { IsTask = false } : entry;
        var key = -1 - _viewKeys.Count;
        _viewKeys[(network.Id, ns)] = key;
        table.Networks[key] = commonView with { Names = names, Namespace = Namespaces.FromStored(ns) };
        return key;
    }

    private static string SuffixOf(string ns) => $".{Namespaces.FromStored(ns)}.{Domain}";
}
