namespace Orchestrator.NodeAgent.Networks;

/// <summary>What the agent itself keeps of the managers' word on networks; any thread may ask.</summary>
internal sealed class KnownNetworks
{
    private volatile ToldNetworks? _told;

    /// <summary>Told when there is another word.</summary>
    public Action Changed { get; set; } = static () => { };

    /// <summary>null: no manager has said anything yet.</summary>
    public ToldNetworks? Told => _told;

    public void Take(NetworkSet set)
    {
        var told = set.Complete || _told is null ? ToldNetworks.Nothing : _told;
        _told = new ToldNetworks(
            told.Networks
                .RemoveRange(set.GoneNetworks.Select(network => network.Value))
                .SetItems(set.Networks.Select(network => KeyValuePair.Create(network.Id.Value, network))),
            told.Guests
                .RemoveRange(set.GoneTasks.Select(task => task.Value))
                .SetItems(set.Tasks.Where(task => task.IsGuest && task.Node == set.Self)
                    .Select(task => KeyValuePair.Create(task.Id.Value, task))));
        Changed();
    }
}

/// <param name="Networks">by id</param>
/// <param name="Guests">this node's attached containers, by endpoint</param>
internal sealed record ToldNetworks(
    ImmutableSortedDictionary<string, RoutedNetwork> Networks, ImmutableSortedDictionary<string, RoutedTask> Guests)
{
    public static ToldNetworks Nothing { get; } = new(
        ImmutableSortedDictionary.Create<string, RoutedNetwork>(StringComparer.Ordinal),
        ImmutableSortedDictionary.Create<string, RoutedTask>(StringComparer.Ordinal));
}
