using Orchestrator.Control.Scheduling;

namespace Orchestrator.Control.Volumes;

/// <summary>Decides whether the replicas of a service share one copy of a named local volume, and therefore one node.
/// Otherwise each node has its own copy, as in Swarm mode. Pure.</summary>
public static class ReplicaSharing
{
    public static bool IsShared(StateSnapshot state, Service service, Mount mount) =>
        IsShared(state, service.Spec, state.DataOf(service), () => WriterClaims.DefaultsOf(state, service), mount);

    /// <summary>A database that its node reveals only after admission loses the table's scope, because its servers
    /// would corrupt a shared copy.</summary>
    /// <param name="defaults">with the claims that nodes have reported, which are costly to find</param>
    public static bool IsShared(
        StateSnapshot state, ServiceSpec spec, DataValues data, Func<ResolvedDefaults> defaults, Mount mount) =>
        EffectiveValues.Of(state, spec, data, mount) is { Backing: Backing.Managed, Scope: MountScope.Shared } values
        && (values.ScopeRow == MountRow.Stated || defaults().Claims.IsEmpty);

    /// <summary>A fixed host port, or a limit for each node, leaves no room for all replicas on one.</summary>
    public static bool NeedsSeveralNodes(ServiceSpec spec)
    {
        var hasFixedPort =
            spec.Endpoint?.Ports.Any(port => port is { Mode: PublishMode.Host, Published: > 0, PublishedEnd: 0 });
        var maxPerNode = hasFixedPort == true ? 1 : spec.Template.Placement?.MaxReplicasPerNode ?? 0;
        return spec.Mode.IsGlobal || (maxPerNode > 0 && AutoscaleOptions.MaxConcurrency(spec) > maxPerNode);
    }

    /// <summary>The nodes whose copies have diverged already. Each keeps its copy, because choosing one would abandon
    /// the data in the others. A Docker volume without a record counts too, unless a copy was ever given up.</summary>
    /// <param name="copies">all records of the volume</param>
    /// <returns>empty if there are fewer than two</returns>
    public static List<(NodeId Id, string Hostname)> NodesWithSeparateCopies(
        StateSnapshot state, ServiceSpec spec, string name, IReadOnlyCollection<Volume> copies)
    {
        var nodes = copies.Where(copy => copy is { IsActive: true, Slots.IsEmpty: false })
            .Select(copy => (copy.NodeId, copy.Hostname)).ToList();
        if (copies.All(copy => copy is { IsActive: true, IsPerNode: true }))
            nodes.AddRange(
                from node in state.Nodes.Values
                where node.Description.Volumes?.Find(name) is { IsLocal: true }
                where copies.All(copy => copy.NodeId != node.Id) && NodeEligibility.Allows(node, spec)
                select (node.Id, node.Description.Hostname));
        return nodes.Count > 1 ? nodes : [];
    }
}
