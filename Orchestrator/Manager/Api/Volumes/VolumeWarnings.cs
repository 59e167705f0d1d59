using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Stacks;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Names;

namespace Orchestrator.Manager.Api.Volumes;

/// <summary>Warns about the mounts of a service spec that may lose, split or share data unexpectedly. Pure.</summary>
internal static class VolumeWarnings
{
    /// <param name="state">the cluster state before the spec is stored</param>
    public static IEnumerable<string> Of(ServiceSpec spec, StateSnapshot state)
    {
        spec = spec with { Namespace = state.Scope ?? spec.Namespace };
        var old = state.ServiceNamed(spec.Name);
        foreach (var warning in KeptVolumeWarnings.Of(state, spec, old))
            yield return warning;
        if (!spec.Template.HasMounts())
            yield break;
        foreach (var warning in MultiWriterWarnings.Of(state, spec).Concat(MultiWriterWarnings.OfClaims(state, spec)))
            yield return warning;
        if (old is not null && spec.Mode.Replicas < old.Spec.Mode.Replicas)
            foreach (var warning in OfRestoresInProgress(state, old))
                yield return warning;
        foreach (var warning in OfNamedVolumes(state, spec, old))
            yield return warning;
        foreach (var difference in ComposeDifferences.Of(state, spec))
            yield return difference.Warning;
    }

    /// <returns>null if the stored service does not mount that volume</returns>
    public static Mount? EarlierMount(Service? old, Mount mount) => old?.Spec.Template.AllMounts().FirstOrDefault(
        other => other.Type == MountType.Volume && other.Source == mount.Source && !other.IsScratch());

    /// <summary>No node has the volume, and the cluster has no record of a copy.</summary>
    public static bool IsOnNoNode(StateSnapshot state, string name) => CurrentCopies.Of(state, name).Length == 0
        && !state.Nodes.Values.Any(node => node.Description.Volumes?.Find(name) is not null);

    private static IEnumerable<string> OfNamedVolumes(StateSnapshot state, ServiceSpec spec, Service? old)
    {
        // Name templates are expanded as for the first replica. A new service has no ID yet.
        foreach (var (name, mount) in VolumeMounts.Of(spec, old?.Id ?? new(""), slot: 1).DistinctBy(use => use.Name))
        {
            var oldMount = EarlierMount(old, mount);
            if (WhereOptionsDiffer(state, name, mount, oldMount) is { } where)
                yield return VolumeDrivers.OptionsIgnored(EngineNames.DisplayName(name), where);
            foreach (var warning in oldMount is null ? OfNewMount(state, spec, name, mount) : [])
                yield return warning;
            foreach (var warning in SharedCopyWarnings.Of(state, spec, name, mount))
                yield return warning;
        }
    }

    private static IEnumerable<string> OfNewMount(StateSnapshot state, ServiceSpec spec, string name, Mount mount)
    {
        if (ExcludedHost(state, spec, name) is { } host)
            yield return $"volume {EngineNames.DisplayName(name)} is on node {host}, which the service's constraints "
                + "exclude: its tasks cannot use that data";
        if (OtherStackWriting(state, spec, name, mount) is { } stack)
            yield return $"stack {stack} also writes to volume {EngineNames.DisplayName(name)}: give each stack "
                + "its own volume name, or declare the volume external if they are meant to share it";
        if (LacksDefinedDriver(state, name, mount))
            yield return $"tasks get an empty local volume {EngineNames.DisplayName(name)}, without the driver and "
                + "options of docker volume create: state those in the mount";
        if (VolumeInventory.IsAnonymous(name))
            yield return $"volume {name} is named like an anonymous one, so it is not bound to its node, and "
                + "docker volume prune may delete it: copy its data to a volume with another name";
    }

    private static bool LacksDefinedDriver(StateSnapshot state, string name, Mount mount) =>
        mount.Volume?.Driver is null && state.UnplacedVolumes.GetValueOrDefault(name) is { } defined
        && !(defined.Options.IsEmpty && VolumeDrivers.IsLocal(new() { Name = defined.Driver }))
        && IsOnNoNode(state, name);

    /// <summary>A volume with a fixed <c>name:</c> carries its stack's label, unlike an external one.</summary>
    private static string? OtherStackWriting(StateSnapshot state, ServiceSpec spec, string name, Mount mount)
    {
        if (mount.Volume?.Labels.GetValueOrDefault(StackLabels.Namespace) is not { } own || mount.ReadOnly
            || mount.Source.StartsWith($"{own}_", StringComparison.Ordinal) || spec.Mode.IsGlobal)
            return null;
        return state.Services.Values
            .Where(other => VolumeMounts.Of(other.Spec, other.Id, slot: 1)
                .Any(used => used.Name == name && !used.Mount.ReadOnly))
            .Select(StackObjects.StackOf).FirstOrDefault(stack => stack is not null && stack != own);
    }

    /// <summary>Warns that a scale-down waits for tasks that are restoring a database dump into a volume.</summary>
    private static IEnumerable<string> OfRestoresInProgress(StateSnapshot state, Service service) =>
        state.TasksOf(service.Id).Values.Select(task => VolumeLocks.DumpTargetOf(state, task)).OfType<Volume>()
            .Select(dest => $"{VolumeLocks.ReasonOf(dest)}, so its task stops only after the restore. To cancel the "
                + $"restore: swarmnet volume backup --cancel {EngineNames.Arguments(dest.Name)}").Distinct();

    /// <returns>where the volume exists with other driver options than the mount's, as "on node X"; or null</returns>
    private static string? WhereOptionsDiffer(StateSnapshot state, string name, Mount mount, Mount? oldMount)
    {
        var desired = VolumeDrivers.Fingerprint(mount.Volume?.Driver); // a hash of the options; 0 without any
        var isChanged = oldMount is not null && VolumeDrivers.Fingerprint(oldMount.Volume?.Driver) != desired;
        if (desired == 0 && !isChanged)
            return null; // a mount without options accepts the volume as it is
        var hosts = state.Nodes.Values.Select(node => node.Description)
            .Where(node => node.Volumes?.Find(name) is not null).ToArray();
        if (hosts.Length == 0)
            return isChanged ? "on the nodes where it exists" : null;
        return hosts.Where(node => node.Volumes!.Find(name)!.Fingerprint != desired).ToArray() switch
        {
            [] => null,
            [var only] => $"on node {only.Hostname}",
            var many => $"on {many.Length} nodes",
        };
    }

    /// <returns>a node that has the volume, if the spec's constraints exclude all such nodes; otherwise null</returns>
    private static string? ExcludedHost(StateSnapshot state, ServiceSpec spec, string name)
    {
        var nodes = state.Nodes.Values.Where(node => node.Description.Volumes?.Find(name)?.IsLocal == true).ToList();
        return nodes.Exists(node => NodeEligibility.Allows(node, spec))
            ? null
            : nodes.FirstOrDefault()?.Description.Hostname;
    }
}
