using Orchestrator.NodeAgent.Networks.Routing;

namespace Orchestrator.NodeAgent.Networks;

/// <summary>The node's routing state, built from the leader's <see cref="NetworkUpdate"/>s (full or delta).</summary>
internal sealed record NetworkView
{
    internal static readonly NetworkView Empty = new();

    /// <summary>Enough for all tasks that this node may stop while another node receives no updates.</summary>
    private const int MaxRemovedTasks = 500;

    /// <summary>The version after the last applied update; 0 before the first.</summary>
    internal ulong Version { get; init; }

    /// <summary>This node's key in <see cref="Nodes"/>; 0 until the managers send it.</summary>
    internal int Self { get; init; }

    internal int DataPort { get; init; } = Defaults.DataPort;

    /// <inheritdoc cref="NetworkUpdate.OpenPorts"/>
    internal string? OpenPorts { get; init; }

    internal ImmutableSortedDictionary<int, RoutedNode> Nodes { get; init; } =
        ImmutableSortedDictionary<int, RoutedNode>.Empty;

    internal ImmutableSortedDictionary<string, RoutedNetwork> Networks { get; init; } = Ordinal<RoutedNetwork>();

    internal ImmutableSortedDictionary<string, RoutedService> Services { get; init; } = Ordinal<RoutedService>();

    internal ImmutableSortedDictionary<string, RoutedTask> Tasks { get; init; } = Ordinal<RoutedTask>();

    /// <summary>The tasks on nodes to which this node has no transport. They are not in <see cref="Tasks"/>, so that
    /// no connection is balanced to them.</summary>
    private ImmutableSortedDictionary<string, RoutedTask> CutOffTasks { get; init; } = Ordinal<RoutedTask>();

    /// <summary>The equivalents of Kubernetes Services, by ID. <see cref="Services"/> are the workloads.</summary>
    internal ImmutableSortedDictionary<string, RoutedName> Names { get; init; } = Ordinal<RoutedName>();

    internal ProxySettings? Proxy { get; init; }

    /// <summary>By host.</summary>
    internal ImmutableSortedDictionary<string, ServedCertificate> Certificates { get; init; } =
        Ordinal<ServedCertificate>();

    /// <summary>This node's most recently removed tasks. Other nodes may still route to them.</summary>
    internal ImmutableArray<RoutedTask> RemovedTasks { get; init; } = [];

    /// <returns>null if the update is a delta against another version</returns>
    internal NetworkView? With(NetworkUpdate update)
    {
        if (!update.Complete && update.AppliesTo != Version)
            return null;
        var before = update.Complete ? Empty : this; // a full update replaces everything
        var tasks = before.Tasks.AddRange(before.CutOffTasks).RemoveRange(update.RemovedTasks.Select(id => id.Value))
            .SetItems(update.Tasks.Select(task => KeyValuePair.Create(task.Id.Value, task)));
        var removed = (update.Complete ? Tasks.Keys : update.RemovedTasks.Select(id => id.Value))
            .Where(id => !tasks.ContainsKey(id)).Select(id => Tasks.GetValueOrDefault(id)).OfType<RoutedTask>();
        return new NetworkView
        {
            Version = update.ResultsIn,
            Self = update.Self,
            DataPort = update.DataPort,
            OpenPorts = update.OpenPorts,
            Nodes = before.Nodes.RemoveRange(update.RemovedNodes)
                .SetItems(update.Nodes.Select(node => KeyValuePair.Create(node.Number, node))),
            Networks = before.Networks.RemoveRange(update.RemovedNetworks.Select(id => id.Value))
                .SetItems(update.Networks.Select(network => KeyValuePair.Create(network.Id.Value, network))),
            Services = before.Services.RemoveRange(update.RemovedServices.Select(id => id.Value))
                .SetItems(update.Services.Select(service => KeyValuePair.Create(service.Id.Value, service))),
            Tasks = tasks,
            Names = before.Names.RemoveRange(update.RemovedNames)
                .SetItems(update.Names.Select(name => KeyValuePair.Create(name.Id, name))),
            Proxy = update.Proxy ?? before.Proxy,
            Certificates = before.Certificates.RemoveRange(update.RemovedCertificates)
                .SetItems(update.Certificates.Select(cert => KeyValuePair.Create(cert.Host, cert))),
            RemovedTasks =
                [.. RemovedTasks.Concat(removed.Where(task => task.Node == update.Self)).TakeLast(MaxRemovedTasks)],
        }.WithoutCutOffTasks();
    }

    /// <summary>The numbers of the other nodes that have tasks. A node without tasks may have no router.</summary>
    internal IEnumerable<int> PeersWithTasks() =>
        Tasks.Values.Select(task => task.Node).Distinct().Where(number => number != Self && Nodes.ContainsKey(number));

    /// <summary>Treats starting replacement tasks as ready while no manager can report their readiness.</summary>
    /// <returns>null if nothing changes</returns>
    internal NetworkView? WithReplacementsReady()
    {
        var replacements = Tasks.Values.Where(task => task is { IsTakingOver: true, IsReady: false })
            .Select(task => KeyValuePair.Create(task.Id.Value, task with { IsReady = true })).ToArray();
        return replacements.Length == 0 ? null : this with { Tasks = Tasks.SetItems(replacements) };
    }

    internal NetworkUpdate ToFullUpdate() => new()
    {
        Complete = true,
        ResultsIn = Version,
        Self = Self,
        DataPort = DataPort,
        OpenPorts = OpenPorts,
        Nodes = [.. Nodes.Values],
        Networks = [.. Networks.Values],
        Services = [.. Services.Values],
        Tasks = [.. Tasks.Values, .. CutOffTasks.Values],
        Names = [.. Names.Values],
        Proxy = Proxy,
        Certificates = [.. Certificates.Values],
    };

    private NetworkView WithoutCutOffTasks()
    {
        HashSet<int> nodes =
            [.. Nodes.Values.Where(node => DataTransport.IsCutOff(node, this)).Select(node => node.Number)];
        if (nodes.Count == 0)
            return this;
        var cutOff = CutOffTasks.AddRange(Tasks.Where(task => nodes.Contains(task.Value.Node)));
        return this with { Tasks = Tasks.RemoveRange(cutOff.Keys), CutOffTasks = cutOff };
    }

    private static ImmutableSortedDictionary<string, T> Ordinal<T>() =>
        ImmutableSortedDictionary.Create<string, T>(StringComparer.Ordinal);
}
