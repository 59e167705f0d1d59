namespace Orchestrator.NodeAgent.Networks;

/// <summary>The node's routing state, built from the leader's <see cref="NetworkSet"/>s (full or delta).</summary>
internal sealed record NetworkView
{
    internal static readonly NetworkView Empty = new();

    /// <summary>Exceeds the number of tasks that this node stops while another node's daemon is down.</summary>
    private const int MaxRemovedTasks = 500;

    /// <summary>The version after the last applied set; 0 before the first.</summary>
    internal ulong Version { get; init; }

    /// <summary>This node's key in <see cref="Nodes"/>; 0 until the managers send it.</summary>
    internal int Self { get; init; }

    internal int DataPort { get; init; } = Defaults.DataPort;

    internal ImmutableSortedDictionary<int, RoutedNode> Nodes { get; init; } =
        ImmutableSortedDictionary<int, RoutedNode>.Empty;

    internal ImmutableSortedDictionary<string, RoutedNetwork> Networks { get; init; } = Ordinal<RoutedNetwork>();

    internal ImmutableSortedDictionary<string, RoutedService> Services { get; init; } = Ordinal<RoutedService>();

    internal ImmutableSortedDictionary<string, RoutedTask> Tasks { get; init; } = Ordinal<RoutedTask>();

    /// <summary>Service names, which are like Kubernetes Services, by id.</summary>
    internal ImmutableSortedDictionary<string, RoutedName> Names { get; init; } = Ordinal<RoutedName>();

    internal ProxySettings? Proxy { get; init; }

    /// <summary>By host.</summary>
    internal ImmutableSortedDictionary<string, ServedCertificate> Certificates { get; init; } =
        Ordinal<ServedCertificate>();

    /// <summary>This node's most recently removed tasks. Other nodes may still route to them.</summary>
    internal ImmutableArray<RoutedTask> RemovedTasks { get; init; } = [];

    /// <returns>null if the set is a delta against another version</returns>
    internal NetworkView? With(NetworkSet set)
    {
        if (!set.Complete && set.AppliesTo != Version)
            return null;
        var before = set.Complete ? Empty : this;
        var tasks = before.Tasks.RemoveRange(set.RemovedTasks.Select(id => id.Value))
            .SetItems(set.Tasks.Select(task => KeyValuePair.Create(task.Id.Value, task)));
        var removed = (set.Complete ? Tasks.Keys : set.RemovedTasks.Select(id => id.Value))
            .Where(id => !tasks.ContainsKey(id)).Select(id => Tasks.GetValueOrDefault(id)).OfType<RoutedTask>();
        return new NetworkView
        {
            Version = set.ResultsIn,
            Self = set.Self,
            DataPort = set.DataPort,
            Nodes = before.Nodes.RemoveRange(set.RemovedNodes)
                .SetItems(set.Nodes.Select(node => KeyValuePair.Create(node.Number, node))),
            Networks = before.Networks.RemoveRange(set.RemovedNetworks.Select(id => id.Value))
                .SetItems(set.Networks.Select(network => KeyValuePair.Create(network.Id.Value, network))),
            Services = before.Services.RemoveRange(set.RemovedServices.Select(id => id.Value))
                .SetItems(set.Services.Select(service => KeyValuePair.Create(service.Id.Value, service))),
            Tasks = tasks,
            Names = before.Names.RemoveRange(set.RemovedNames)
                .SetItems(set.Names.Select(name => KeyValuePair.Create(name.Id, name))),
            Proxy = set.Proxy ?? before.Proxy,
            Certificates = before.Certificates.RemoveRange(set.RemovedCertificates)
                .SetItems(set.Certificates.Select(certificate => KeyValuePair.Create(certificate.Host, certificate))),
            RemovedTasks =
                [.. RemovedTasks.Concat(removed.Where(task => task.Node == set.Self)).TakeLast(MaxRemovedTasks)],
        };
    }

    /// <summary>Treats replacement tasks as ready while the managers, who would report that, are unreachable.</summary>
    /// <returns>null if nothing changes</returns>
    internal NetworkView? WithReplacementsReady()
    {
        var replacements = Tasks.Values.Where(task => task is { IsTakingOver: true, Serves: false })
            .Select(task => KeyValuePair.Create(task.Id.Value, task with { Serves = true })).ToArray();
        return replacements.Length == 0 ? null : this with { Tasks = Tasks.SetItems(replacements) };
    }

    internal NetworkSet ToCompleteSet() => new()
    {
        Complete = true,
        ResultsIn = Version,
        Self = Self,
        DataPort = DataPort,
        Nodes = [.. Nodes.Values],
        Networks = [.. Networks.Values],
        Services = [.. Services.Values],
        Tasks = [.. Tasks.Values],
        Names = [.. Names.Values],
        Proxy = Proxy,
        Certificates = [.. Certificates.Values],
    };

    private static ImmutableSortedDictionary<string, T> Ordinal<T>() =>
        ImmutableSortedDictionary.Create<string, T>(StringComparer.Ordinal);
}
