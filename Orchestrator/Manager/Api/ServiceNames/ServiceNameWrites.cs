using Orchestrator.Contracts;
using Orchestrator.Control.Networks;
using Orchestrator.Control.Scheduling;
using Orchestrator.Control.ServiceNames;
using Orchestrator.Control.Store;
using Orchestrator.Core.Names;

namespace Orchestrator.Manager.Api.ServiceNames;

/// <summary>Decides the creation and update of service names, the counterpart of Kubernetes Services. Pure.</summary>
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
        RequireUpgradedCluster(state, name.Spec);
        return SaveWithVirtualIp(state, name, Change.Create);
    }

    /// <inheritdoc cref="Create"/>
    public static IEnumerable<Change> Update(
        StateSnapshot state, ServiceNameRecord stored, ServiceNameSpec spec, DateTimeOffset now)
    {
        if (spec.Name != stored.Spec.Name)
            throw ApiException.Bad("Name: a service name cannot be renamed; change DnsName, or create another");
        // Only new features are checked, so that an older node that joins later does not block other changes.
        if (!ServiceNameRequirements.Of(stored.Spec).HasFlag(ServiceNameRequirements.Of(spec)))
            RequireUpgradedCluster(state, spec);
        return ServiceNameRules.AreSame(Comparable(stored.Spec), Comparable(spec))
            ? []
            : SaveWithVirtualIp(state, stored with { Spec = spec, Meta = stored.Meta.Touched(now) }, Change.Update);
    }

    private static ServiceNameSpecDto Comparable(ServiceNameSpec spec) =>
        ServiceNameMapper.ToDto(spec, spec.Network.Value);

    /// <summary>Version 0.2 has no service names, and version 0.3 none for single replicas.</summary>
    public static Node? FindOlderNode(StateSnapshot state, ServiceNameSpec spec)
    {
        var required = ServiceNameRequirements.Of(spec);
        return state.Nodes.Values.FirstOrDefault(node => node is { IsDown: false, Description.Networking: not null }
            && !node.Description.Capabilities.HasFlag(required));
    }

    private static void RequireUpgradedCluster(StateSnapshot state, ServiceNameSpec spec)
    {
        var hasSlot = spec.Services.Any(SlotTargets.HasSlot);
        if (FindOlderNode(state, spec) is { } older)
            throw Unavailable($"node {older.Description.Hostname}");
        if (hasSlot && state.Format < Formats.DataSafety)
            throw Unavailable("a manager");

        ApiException Unavailable(string cause) => ApiException.Unavailable(
            $"service names{(hasSlot ? " for single replicas" : "")} are not available yet: {cause} runs an older "
            + "version of swarmnet; upgrade it", ErrorCodes.UpgradeRequired);
    }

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
