using Orchestrator.NodeAgent.Networks.Firewall.InputRules;

namespace Orchestrator.NodeAgent.Networks;

/// <param name="View">the cluster's nodes, networks, services and tasks, as the managers sent them</param>
/// <param name="Published">the host ports of this node's tasks. The engine binds those of a task without addresses
/// </param>
internal sealed record DesiredNetworkState(
    NetworkView View, ImmutableArray<PublishedTask> Published, ImmutableDictionary<TaskId, TaskNetworks> PreparedTasks)
{
    internal HostFilter Filter { get; init; } = HostFilter.None;

    internal bool HasView => View.Self != 0;

    /// <summary>Networks that tasks of this node are on, or are about to be.</summary>
    internal ImmutableArray<RoutedNetwork> Networks =>
    [
        .. View.Networks.Values
            .Concat(PreparedTasks.Values.SelectMany(task => task.Networks).Select(assigned => assigned.Network))
            .Where(network => network.EngineDriver.Length == 0)
            .DistinctBy(network => network.Id),
    ];

    /// <summary>A host is left untouched while its cluster uses no networks.</summary>
    internal bool NeedsRouter => Networks.Any(network => !network.Ingress) || !Published.IsEmpty
        || !PreparedTasks.IsEmpty
        || View.Services.Values.Any(service => !service.Ports.IsEmpty || service.Http is { Routes.IsEmpty: false })
        || View.Tasks.Values.Any(task => task.Node == View.Self && !task.Addresses.IsEmpty);
}
