using Orchestrator.Control.Safety;
using Orchestrator.Control.Store;

namespace Orchestrator.Manager.Api.Networks;

/// <summary>The objects that use a network and so prevent its removal.</summary>
internal sealed record NetworkUsers(
    ImmutableArray<Service> Services, ImmutableArray<ServiceTask> Tasks, ImmutableArray<AttachedContainer> Containers,
    ImmutableArray<ServiceNameRecord> Names)
{
    /// <summary>The last revisions of removed services that keep their addresses for their dependents.</summary>
    public ImmutableArray<ServiceRevision> Removed { get; private init; } = [];

    /// <summary>In the order of their ids.</summary>
    public static NetworkUsers Of(StateSnapshot state, NetworkId network)
    {
        var keys = new SortedSet<string>(
            state.Claims.StartingWith(Claim.OnNetwork(network)).Select(claim => claim.Value), StringComparer.Ordinal);
        return new NetworkUsers(
            Among(keys, state.Services), Among(keys, state.Tasks), Among(keys, state.Containers),
            Among(keys, state.All(StoredKinds.ServiceNames)))
        {
            Removed = Among(keys, state.Revisions),
        };
    }

    /// <summary>Also includes services that need the network only for an unfinished update.</summary>
    public static NetworkUsers Keeping(StateSnapshot state, NetworkId network)
    {
        var users = Of(state, network);
        var services = users.Services.UnionBy(new InUse(state).ServicesOf(network), service => service.Id);
        return users with { Services = [.. services] };
    }

    private static ImmutableArray<T> Among<T>(IEnumerable<string> keys, IReadOnlyDictionary<string, T> table) =>
        [.. keys.Where(table.ContainsKey).Select(key => table[key])];
}
