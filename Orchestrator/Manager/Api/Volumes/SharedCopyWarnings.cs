using Orchestrator.Control.Volumes;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Services;

namespace Orchestrator.Manager.Api.Volumes;

/// <summary>Warns where replicas cannot share one copy of a volume, or cannot all run beside it. Pure.</summary>
internal static class SharedCopyWarnings
{
    /// <param name="state">the view of the spec's namespace, before the spec is stored</param>
    /// <param name="name">the volume's name with its namespace prefix</param>
    public static IEnumerable<string> Of(StateSnapshot state, ServiceSpec spec, string name, Mount mount)
    {
        if (!VolumeMounts.IsLocal(mount) || spec.Mode.IsGlobal)
            yield break;
        var (old, volume) = (state.ServiceNamed(spec.Name), EngineNames.DisplayName(name));
        var hasReplicas = VolumeMounts.IsSharedByReplicas(spec, mount);
        var sharesCopy = hasReplicas && SharesOneCopy(state, spec, mount);
        var isNew = old is null || VolumeWarnings.EarlierMount(old, mount) is not { } earlier
            || !VolumeMounts.IsSharedByReplicas(old.Spec, earlier) || !SharesOneCopy(state, old.Spec, earlier)
            || ContainerOptions.IsSingleCopy(mount) != ContainerOptions.IsSingleCopy(earlier);
        Volume[] copies = [.. state.CopiesOf(name)];
        if (ReplicaSharing.NodesWithSeparateCopies(state, spec, name, copies) is [_, ..] separate)
        {
            if (sharesCopy && isNew)
                yield return $"the replicas keep their separate copies of volume {volume} on "
                    + $"{string.Join(", ", separate.Select(node => node.Hostname).Order(StringComparer.Ordinal))}. To "
                    + "share one, scale them to 0, copy the files to one node, and run swarmnet volume reset --node "
                    + $"NODE {EngineNames.Arguments(name)}";
            yield break;
        }
        if (state.Nodes.Count <= 1 || VolumeMounts.IsPerSlot(mount))
            yield break;
        var hasOneCopy = copies.Any(copy => copy.IsBound) || state.Services.Values.Any(other => other.Id != old?.Id
            && other.Spec.Template.AllMounts()
                .Any(used => used.Source == mount.Source && ReplicaSharing.IsShared(state, other, used)));
        var advice = $"For a separate copy on each node, give {spec.Name} the label "
            + $"{ServiceOptions.VolumeFailover.Label}=true";
        if (hasOneCopy && ReplicaSharing.NeedsSeveralNodes(spec)
            && VolumeFailover.Of(state, spec) == FailoverPolicy.Never)
            yield return $"the replicas of {spec.Name} need several nodes, but volume {volume} has one copy, so only "
                + $"those on its node start. {advice}";
        if (sharesCopy && isNew && spec.UsesHostNetwork() && !ContainerOptions.IsSingleCopy(mount))
            yield return $"the replicas of {spec.Name} share volume {volume}, so they run on one node and cannot "
                + $"listen on the same port of the host network. {advice}";
    }

    /// <param name="state">before the spec is stored</param>
    public static bool SharesOneCopy(StateSnapshot state, ServiceSpec spec, Mount mount) =>
        DefaultsAdmission.Expected(state, spec) is var defaults
        && ReplicaSharing.IsShared(state, spec, defaults.Data!, () => defaults, mount);
}
