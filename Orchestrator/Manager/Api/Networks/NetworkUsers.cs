using Orchestrator.Control.Safety;

namespace Orchestrator.Manager.Api.Networks;

/// <summary>The objects that use a network and so prevent its removal.</summary>
/// <param name="Names">service names, the counterpart of Kubernetes Services</param>
internal sealed record NetworkUsers(
    ImmutableArray<Service> Services, ImmutableArray<ServiceTask> Tasks, ImmutableArray<AttachedContainer> Containers,
    ImmutableArray<ServiceNameRecord> Names)
{
    /// <summary>The last revisions of removed services whose addresses stay allocated for their dependents.</summary>
    public ImmutableArray<ServiceRevision> Removed { get; private init; } = [];

    public static NetworkUsers Of(StateSnapshot state, NetworkId network)
    {
        var keys = new SortedSet<string>(state.IndexEntries.StartingWith(IndexKey.OnNetwork(network))
            .Select(entry => entry.Value), StringComparer.Ordinal);
        return new NetworkUsers(
            Lookup(keys, state.Services), Lookup(keys, state.Tasks), Lookup(keys, state.Containers),
            Lookup(keys, state.All(StoredKinds.ServiceNames)))
        {
            Removed = Lookup(keys, state.Revisions),
        };
    }

    /// <summary>Also includes services that need the network only for an unfinished update.</summary>
    public static NetworkUsers IncludingUpdates(StateSnapshot state, NetworkId network)
    {
        var users = Of(state, network);
        var services = users.Services.UnionBy(new InUse(state).ServicesOf(network), service => service.Id);
        return users with { Services = [.. services] };
    }

    private static ImmutableArray<T> Lookup<T>(IEnumerable<string> keys, IReadOnlyDictionary<string, T> table) =>
        [.. keys.Where(table.ContainsKey).Select(key => table[key])];
}
