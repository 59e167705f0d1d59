using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Upgrades;

namespace Orchestrator.Manager.Api.Networks;

/// <summary>Decides which other namespaces may use a network. Pure.</summary>
internal static class NetworkSharing
{
    /// <param name="state">the view of the network's own namespace</param>
    /// <param name="names">namespace names, as users write them</param>
    public static IEnumerable<Change> Share(StateSnapshot state, string nameOrId, IReadOnlyList<string> names)
    {
        var network = FindOwned(state, nameOrId);
        if (network.Spec.Ingress)
            throw ApiException.Bad("the ingress network cannot be shared: it connects no tasks to each other");
        var added = StoredNames(state, network, names).Except(network.SharedWith).ToArray();
        if (added.Length == 0)
            return [];
        OutdatedNodeGuard.Require(OutdatedNodeGuard.LiveNodesOf(state), "sharing a network");
        if (added.FirstOrDefault(ns => state.In(ns).NetworkNamed(network.Spec.Name) is not null) is { } taken)
            throw ApiException.Conflict(
                $"namespace {Namespaces.FromStored(taken)} already has a network named {network.Spec.Name}");
        return
        [
            .. added.Select(ns => state.All(StoredKinds.Namespaces).GetValueOrDefault(ns))
                .OfType<ClusterNamespace>().Select(Change.Precondition),
            Change.Update(network with
            {
                SharedWith = network.SharedWith.AddRange(added).Sort(StringComparer.Ordinal),
            }),
            // Creating a network writes this row too, so the name cannot be taken concurrently.
            Change.Update(state.Cluster!),
        ];
    }

    /// <inheritdoc cref="Share"/>
    public static IEnumerable<Change> Unshare(StateSnapshot state, string nameOrId, IReadOnlyList<string> names)
    {
        var network = FindOwned(state, nameOrId);
        var removed = StoredNames(state, network, names).Intersect(network.SharedWith).ToArray();
        List<Change> changes = [Change.Update(network with { SharedWith = network.SharedWith.RemoveRange(removed) })];
        foreach (var ns in removed)
        {
            var users = NetworkUsers.IncludingUpdates(state.In(ns), network.Id);
            var user = users.Services.FirstOrDefault()?.Spec
                ?? users.Tasks.Where(task => !NetworkWrites.IsAbandoned(state, task)).Select(state.SpecOf)
                    .FirstOrDefault();
            if (user is not null)
                throw ApiException.Conflict(
                    $"network {network.Spec.Name} is in use by service {user.Name} of namespace "
                    + $"{Namespaces.FromStored(ns)}: detach it, and wait for its tasks to stop", ErrorCodes.InUse);
            if (users.Names is [var name, ..])
                throw ApiException.Conflict(
                    $"network {network.Spec.Name} is in use by service name {name.Spec.Name} of namespace "
                    + $"{Namespaces.FromStored(ns)}: remove the name first", ErrorCodes.InUse);
            changes.AddRange(users.Tasks.Select(task => NetworkWrites.Detach(task, network.Id)));
        }
        return removed.Length == 0 ? [] : changes;
    }

    private static SwarmNetwork FindOwned(StateSnapshot state, string nameOrId)
    {
        var network = Lookups.Network(state, nameOrId);
        return network.Namespace == state.Scope ? network : throw ApiException.Bad(
            $"network {network.Spec.Name} belongs to another namespace: use --namespace "
            + Namespaces.FromStored(network.Namespace));
    }

    private static IEnumerable<string> StoredNames(
        StateSnapshot state, SwarmNetwork network, IReadOnlyList<string> names) => names.Count == 0
            ? throw ApiException.Bad("namespace: at least one is required")
            : names.Select(name => StoredName(state, network, name));

    private static string StoredName(StateSnapshot state, SwarmNetwork network, string name)
    {
        if (name == Namespaces.FromStored(network.Namespace))
            throw ApiException.Bad($"network {network.Spec.Name} belongs to namespace {name} itself");
        if (name != Namespaces.Default && !state.All(StoredKinds.Namespaces).ContainsKey(name))
            throw ApiException.Missing($"namespace {name} not found");
        return Namespaces.ToStored(name);
    }
}
