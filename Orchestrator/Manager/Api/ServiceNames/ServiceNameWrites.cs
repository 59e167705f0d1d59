using Orchestrator.Control.Networks;
using Orchestrator.Control.ServiceNames;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.ServiceNames;

/// <summary>Creates, updates and removes service names, the counterpart of Kubernetes Services.</summary>
internal static class ServiceNameWrites
{
    /// <returns>the new ID</returns>
    public static async Task<string> CreateAsync(ManagerContext manager, ServiceNameSpecDto sent, CancellationToken ct)
    {
        var (id, meta) = (manager.Ids.Next(), ObjectMeta.New(manager.Time.GetUtcNow()));
        await manager.CommitAsync(state => Create(state, new ServiceNameRecord
        {
            Id = id, Meta = meta, Namespace = manager.Namespace, Spec = ServiceNameMapper.FromDto(state, sent),
        }), ct);
        return id;
    }

    /// <param name="version">as the caller last saw it</param>
    /// <returns>warnings</returns>
    public static Task<IReadOnlyList<string>> UpdateAsync(
        ManagerContext manager, string id, ulong version, ServiceNameSpecDto sent, CancellationToken ct) =>
        manager.CommitAsync(state =>
        {
            var stored = Lookups.Find(state, StoredKinds.ServiceNames, id);
            return stored.Meta.Version == version
                ? Update(manager, state, stored, ServiceNameMapper.FromDto(state, sent))
                : throw ApiException.OutOfSequence();
        }, ct);

    /// <returns>warnings</returns>
    public static Task<IReadOnlyList<string>> RemoveAsync(ManagerContext manager, string name, CancellationToken ct) =>
        manager.CommitAsync(state => [Change.Delete(Lookups.Find(state, StoredKinds.ServiceNames, name))], ct);

    /// <param name="state">the view of the name's namespace</param>
    public static IEnumerable<Change> Create(StateSnapshot state, ServiceNameRecord name)
    {
        if (state.Named(StoredKinds.ServiceNames, name.Spec.Name) is not null)
            throw ApiException.Conflict($"service name {name.Spec.Name} already exists");
        if (state.All(StoredKinds.ServiceNames).Count >= ServiceNameRules.MaxPerNamespace)
            throw ApiException.Conflict(
                $"a namespace can have {ServiceNameRules.MaxPerNamespace} service names: remove unused ones");
        return SaveWithVirtualIp(state, name, Change.Create);
    }

    /// <summary>Also moves the published ports if the name now selects another workload.</summary>
    /// <inheritdoc cref="Create"/>
    public static IEnumerable<Change> Update(
        ManagerContext manager, StateSnapshot state, ServiceNameRecord stored, ServiceNameSpec spec)
    {
        var now = manager.Time.GetUtcNow();
        var portMoves = new PortHandover(state, stored, spec).Changes(now);
        if (!portMoves.IsEmpty)
            manager.Require(new Permission(Verb.Update, "service"), "it is needed to move published ports");
        if (spec.Name != stored.Spec.Name)
            throw ApiException.Bad("Name: a service name cannot be renamed; change DnsName, or create another");
        if (ServiceNameRules.AreSame(Comparable(stored.Spec), Comparable(spec)))
            return portMoves;
        var updated = stored with { Spec = spec, Meta = stored.Meta.Touched(now) };
        return SaveWithVirtualIp(state, updated, Change.Update).Concat(portMoves);
    }

    private static ServiceNameSpecDto Comparable(ServiceNameSpec spec) =>
        ServiceNameMapper.ToDto(spec, spec.Network.Value);

    private static IEnumerable<Change> SaveWithVirtualIp(
        StateSnapshot state, ServiceNameRecord name, Func<IStoreObject, Change> put)
    {
        var network = state.Network(name.Spec.Network)!;
        var address = name.Spec.NeedsAddress && name.Address?.Network == network.Id ? name.Address : null;
        ImmutableArray<Change> subnetGrowth = [];
        if (name.Spec.NeedsAddress && address is null
            && !ServiceNameAddresses.TryFind(state, network, name.Id, out address, out subnetGrowth))
            throw ApiException.Bad($"network {network.Spec.Name} ({network.Subnet}) has no address left for a "
                + $"service name: make the name headless, or {NetworkGrowth.RemedyFor(state, network)}");
        return [Change.Precondition(network), put(name with { Address = address }), .. subnetGrowth];
    }
}
