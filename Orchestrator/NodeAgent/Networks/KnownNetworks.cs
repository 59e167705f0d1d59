namespace Orchestrator.NodeAgent.Networks;

/// <summary>The agent's cache of the networks that the managers sent. Any thread may read it.</summary>
internal sealed class KnownNetworks
{
    private volatile ReceivedNetworks? _current;

    /// <summary>Called after each update, with whether it has changed the networks themselves.</summary>
    public Action<bool> Changed { get; set; } = static _ => { };

    /// <summary>Null until the first update.</summary>
    public ReceivedNetworks? Current => _current;

    public bool HasAttachable => _current?.Networks.Values.Any(network => network.Attachable) == true;

    public void Apply(NetworkUpdate update)
    {
        var before = update.Complete || _current is null ? ReceivedNetworks.Empty : _current;
        _current = new ReceivedNetworks(
            before.Networks
                .RemoveRange(update.RemovedNetworks.Select(network => network.Value))
                .SetItems(update.Networks.Select(network => KeyValuePair.Create(network.Id.Value, network))),
            before.Attached
                .RemoveRange(update.RemovedTasks.Select(task => task.Value))
                .SetItems(update.Tasks.Where(task => task.IsStandalone && task.Node == update.Self)
                    .Select(task => KeyValuePair.Create(task.Id.Value, task))));
        Changed(update.Complete || !update.Networks.IsEmpty || !update.RemovedNetworks.IsEmpty);
    }
}

/// <param name="Networks">by id</param>
/// <param name="Attached">this node's attached standalone containers, by endpoint id</param>
internal sealed record ReceivedNetworks(
    ImmutableSortedDictionary<string, RoutedNetwork> Networks, ImmutableSortedDictionary<string, RoutedTask> Attached)
{
    public static ReceivedNetworks Empty { get; } = new(NetworkView.Empty.Networks, NetworkView.Empty.Tasks);
}
