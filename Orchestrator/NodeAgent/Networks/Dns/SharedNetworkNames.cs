namespace Orchestrator.NodeAgent.Networks.Dns;

/// <summary>
/// Gives each namespace its own DNS names on a shared network. An unqualified name never resolves to another namespace,
/// so no service can capture the traffic of another team's service.
/// </summary>
internal sealed class SharedNetworkNames(DnsTable table, NetworkView view)
{
    /// <summary>The suffix after <c>NAME.NAMESPACE</c>.</summary>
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
            var local = _plain[(network.Id, space)] = DnsTables.NamesOn(network, services[space], tasks[space]);
            foreach (var (name, addresses) in local)
                names[$"{name}{SuffixOf(space)}"] = addresses;
        }
        return names;
    }

    /// <summary>The key of the client's network in the table. The per-namespace views have negative keys.</summary>
    /// <param name="space">the client's namespace; null until the managers report it: no unqualified names then</param>
    public int NumberOf(RoutedNetwork network, string? space)
    {
        if (!network.IsShared || space is null)
            return network.Number;
        if (_numbers.TryGetValue((network.Id, space), out var number))
            return number;
        var (common, names) = (table.Networks[network.Number], _plain.GetValueOrDefault((network.Id, space)) ?? []);
        var suffix = SuffixOf(space);
        // Reverse lookups return the unqualified names of the client's own namespace.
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
