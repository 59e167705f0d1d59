using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Volumes;
using Orchestrator.Control.Volumes.Paths;

namespace Orchestrator.Manager.Api.Upgrades;

/// <summary>Beside a manager of version 0.7, a mount's values cannot be stored, and the leader may bind no host path.
/// Admission then chooses the node of a new one itself. Pure.</summary>
internal static class EarlyPins
{
    public static IEnumerable<Change> For(StateSnapshot state, ServiceRevision revision, DataValues data)
    {
        var (spec, paths) = (revision.Spec, new PathChangeSet(state, revision.Meta.CreatedAt));
        var mounts = HostMount.AllOf(spec).Select(mount => (Mount: mount, Values: ValuesOf(mount))).ToList();
        var unbound = mounts.FindAll(
            use => PathCopies.Binds(use.Values) && PathCopies.OwnCopy(state, spec, use.Mount) is null);
        if (unbound.Count == 0)
            return [];
        var node = VolumeMounts.Of(spec, revision.ServiceId, slot: 1)
            .SelectMany(volume => CurrentCopies.Of(state, volume.Name)).Concat(PathCopies.Of(state, spec))
            .Concat(unbound.SelectMany(use => paths.Around(spec.Namespace, use.Mount)))
            .Select(copy => copy.NodeId).Concat(unbound.SelectMany(use => use.Values.FoundOn))
            .Select(id => state.Node(id)).Concat(state.Nodes.Values.Where(other => other.IsSchedulable))
            .FirstOrDefault(other => other is not null && NodeEligibility.Allows(other, spec));
        foreach (var (mount, _) in node is null ? [] : unbound)
            paths.Bind(spec, mount.ToHostPath() with { Source = mount.Source }, node!, isUsed: false);
        return paths.Changes;

        MountValues ValuesOf(HostMount mount) => EffectiveValues.Of(state, spec, data, mount.Mount);
    }
}
