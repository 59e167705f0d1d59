using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Scheduling.Affinities;

namespace Orchestrator.Control.Volumes;

/// <summary>Decides whether the replicas of a service share one copy of a named local volume, and therefore one node.
/// Otherwise each node has its own copy, as in Swarm mode. Pure.</summary>
public static class ReplicaSharing
{
    public static bool IsDefault(StateSnapshot state, Service service, Mount mount) =>
        IsDefault(state, service.Spec, WriterClaims.DefaultsOf(state, service), mount);

    /// <summary>Replicas that write to one name expect to see each other's files. Database servers would corrupt them.
    /// </summary>
    public static bool IsDefault(StateSnapshot state, ServiceSpec spec, ResolvedDefaults defaults, Mount mount) =>
        DataDefaults.ApplyToNew(spec) && !spec.Mode.IsGlobal && VolumeMounts.IsLocal(mount)
        && !mount.Source.Contains("{{", StringComparison.Ordinal)
        && spec.Template.AllMounts().Any(other => other.Source == mount.Source && !other.ReadOnly)
        && VolumeFailover.Of(state, spec) == FailoverPolicy.Never
        && defaults.Claims.IsEmpty && ServiceOptions.SingleWriter.Of(spec).IsEmpty && !StatesSpread(spec);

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

    private static bool StatesSpread(ServiceSpec spec) =>
        spec.Template.Placement is { MaxReplicasPerNode: > 0 } or { Spread.IsEmpty: false }
        || spec.Endpoint?.Ports.Any(port => port.Mode == PublishMode.Host) == true
        || ServiceOptions.Strategy.Of(spec) == SchedulingStrategy.Spread
        || PlacementLabels.Parsed(spec).All.Any(affinity => affinity.IsNegative);
}
