namespace Orchestrator.NodeAgent.Networks.Dns;

/// <summary>
/// Gives each namespace its own names on a shared network. A plain name never leads to another namespace, so no
/// service can capture the traffic of another team's.
/// </summary>
internal sealed class SharedNetworkNames(DnsTable table, NetworkView view)
{
    /// <summary>Follows <c>NAME.NAMESPACE</c>.</summary>
    internal const string Domain = "swarmnet.internal";

    private readonly Dictionary<(NetworkId, string), int> _numbers = [];
    private readonly Dictionary<(NetworkId, string), Dictionary<string, NamedAddresses>> _plain = [];

    /// <summary>The names that every client on the network may use. Call it before <see cref="NumberOf"/>.</summary>
    public Dictionary<string, NamedAddresses> QualifiedOn(RoutedNetwork network)
    {
        var services = view.Services.Values.ToLookup(service => service.Namespace);
        var tasks = view.Tasks.Values.ToLookup(task => task.IsGuest ? network.Namespace : task.Namespace);
        var names = new Dictionary<string, NamedAddresses>(StringComparer.Ordinal);
        foreach (var space in services.Select(group => group.Key).Union(tasks.Select(group => group.Key)))
        {
            var plain = _plain[(network.Id, space)] = DnsTables.NamesOn(network, services[space], tasks[space]);
            foreach (var (name, addresses) in plain)
                names[$"{name}{SuffixOf(space)}"] = addresses;
        }
        return names;
    }

    /// <summary>The table's entry for a client. Those of single namespaces have negative numbers.</summary>
    /// <param name="space">null while the managers have not reported the client, which then gets no plain names</param>
    public int NumberOf(RoutedNetwork network, string? space)
    {
        if (!network.IsShared || space is null)
            return network.Number;
        if (_numbers.TryGetValue((network.Id, space), out var number))
            return number;
        var (common, names) = (table.Networks[network.Number], _plain.GetValueOrDefault((network.Id, space)) ?? []);
        var suffix = SuffixOf(space);
        // Reverse lookups return the plain names of the client's own namespace.
        foreach (var (name, addresses) in common.Names)
            names[name] = name.EndsWith(suffix, StringComparison.Ordinal)
                ? addresses with { IsTask = false }
                : addresses;
        number = _numbers[(network.Id, space)] = -1 - _numbers.Count;
        table.Networks[number] = common with { Names = names, Namespace = Namespaces.FromStored(space) };
        return number;
    }

    private static string SuffixOf(string space) => $".{Namespaces.FromStored(space)}.{Domain}";
}
