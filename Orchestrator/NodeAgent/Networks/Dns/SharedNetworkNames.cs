namespace Orchestrator.NodeAgent.Networks.Dns;

/// <summary>Gives each namespace its own DNS view of a network that namespaces share. An unqualified name never
/// resolves to another namespace, so no service can capture the traffic of another team's service.</summary>
internal sealed class SharedNetworkNames(DnsTable table, NetworkView view)
{
    /// <summary>The suffix after <c>NAME.NAMESPACE</c>.</summary>
    internal const string Domain = "swarmnet.internal";

    private readonly Dictionary<(NetworkId, string), int> _viewKeys = [];
    private readonly Dictionary<(NetworkId, string), Dictionary<string, NamedAddresses>> _unqualified = [];

    /// <summary>Builds the names that all clients can resolve. Call it before <see cref="ViewKeyOf"/>.</summary>
    public Dictionary<string, NamedAddresses> QualifiedNamesOn(RoutedNetwork network)
    {
        var services = view.Services.Values.ToLookup(service => service.Namespace);
        var tasks = view.Tasks.Values.ToLookup(task => task.IsStandalone ? network.Namespace : task.Namespace);
        var names = new Dictionary<string, NamedAddresses>(StringComparer.Ordinal);
        foreach (var ns in services.Select(group => group.Key).Union(tasks.Select(group => group.Key)))
        {
            var local = _unqualified[(network.Id, ns)] = DnsTables.NamesOn(network, services[ns], tasks[ns]);
            foreach (var (name, addresses) in local)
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
        if (_viewKeys.TryGetValue((network.Id, ns), out var number))
            return number;
        var (common, names) = (table.Networks[network.Number], _unqualified.GetValueOrDefault((network.Id, ns)) ?? []);
        var suffix = SuffixOf(ns);
        // Reverse lookups return the IsTask names. Within the client's namespace, those must be the unqualified ones.
        foreach (var (name, addresses) in common.Names)
            names[name] = name.EndsWith(suffix, StringComparison.Ordinal)
                ? addresses with { IsTask = false }
                : addresses;
        number = _viewKeys[(network.Id, ns)] = -1 - _viewKeys.Count;
        table.Networks[number] = common with { Names = names, Namespace = Namespaces.FromStored(ns) };
        return number;
    }

    private static string SuffixOf(string ns) => $".{Namespaces.FromStored(ns)}.{Domain}";
}
