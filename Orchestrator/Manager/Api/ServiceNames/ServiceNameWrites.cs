using Orchestrator.Contracts;
using Orchestrator.Control.Networks;
using Orchestrator.Control.ServiceNames;
using Orchestrator.Control.Store;

namespace Orchestrator.Manager.Api.ServiceNames;

/// <summary>Decides the creation and update of service names. Pure.</summary>
internal static class ServiceNameWrites
{
    /// <param name="state">the view of the name's namespace</param>
    public static IEnumerable<Change> Create(StateSnapshot state, ServiceNameRecord name)
    {
        if (state.Named(StoredKinds.ServiceNames, name.Spec.Name) is not null)
            throw ApiException.Conflict($"service name {name.Spec.Name} already exists");
        if (state.All(StoredKinds.ServiceNames).Count >= ServiceNameRules.MaxPerNamespace)
            throw ApiException.Conflict(
                $"a namespace can have {ServiceNameRules.MaxPerNamespace} service names: remove unused ones");
        // Only at creation: an older node that joins later must not block changes to the existing names.
        if (state.Nodes.Values.FirstOrDefault(IsTooOld) is { } older)
            throw ApiException.Unavailable($"service names are not available yet: node {older.Description.Hostname} "
                + "runs an older version of swarmnet; upgrade it", ErrorCodes.UpgradeRequired);
        return WithAddress(state, name, Change.Create);
    }

    /// <inheritdoc cref="Create"/>
    public static IEnumerable<Change> Update(
        StateSnapshot state, ServiceNameRecord stored, ServiceNameSpec spec, DateTimeOffset now)
    {
        if (spec.Name != stored.Spec.Name)
            throw ApiException.Bad("Name: a service name cannot be renamed; change DnsName, or create another");
        return ServiceNameRules.AreSame(Comparable(stored.Spec), Comparable(spec))
            ? []
            : WithAddress(state, stored with { Spec = spec, Meta = stored.Meta.Touched(now) }, Change.Update);
    }

    private static ServiceNameSpecDto Comparable(ServiceNameSpec spec) =>
        ServiceNameMapper.Write(spec, spec.Network.Value);

    public static bool IsTooOld(Node node) => node is { IsDown: false, Description.Networking: not null }
        && !node.Description.Abilities.HasFlag(AgentAbilities.ServiceNames);

    private static IEnumerable<Change> WithAddress(
        StateSnapshot state, ServiceNameRecord name, Func<IStoreObject, Change> put)
    {
        var network = state.Network(name.Spec.Network)!;
        var address = name.Spec.NeedsAddress && name.Address?.Network == network.Id ? name.Address : null;
        ImmutableArray<Change> growth = [];
        if (name.Spec.NeedsAddress && address is null
            && !ServiceNameAddresses.TryFind(state, network, name.Id, out address, out growth))
            throw ApiException.Bad($"network {network.Spec.Name} ({network.Subnet}) has no address left for a "
                + $"service name: make the name headless, or {NetworkGrowth.RemedyFor(state, network)}");
        return [Change.Require(network), put(name with { Address = address }), .. growth];
    }
}
