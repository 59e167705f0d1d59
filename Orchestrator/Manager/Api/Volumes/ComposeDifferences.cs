using Orchestrator.Control.Volumes;
using Orchestrator.Core.Names;
using Orchestrator.Core.Serialization;
using Orchestrator.Manager.Admission;
using Orchestrator.Manager.Api.Services;

namespace Orchestrator.Manager.Api.Volumes;

/// <summary>Finds the mounts that behave as in Swarm mode, although a user of Docker Compose expects more. A client
/// may print one hint in place of their warnings. Pure.</summary>
internal static class ComposeDifferences
{
    /// <param name="state">the view of the spec's namespace, before the spec is stored</param>
    public static IEnumerable<ComposeDifferenceDto> Of(StateSnapshot state, ServiceSpec spec)
    {
        var old = state.ServiceNamed(spec.Name);
        foreach (var target in AnonymousTargets(state, spec, old))
            yield return Difference(ComposeDifferenceDto.AnonymousVolume, target,
                $"the volume at {target} of service {spec.Name} has no name, so each task starts with an empty one: "
                + "name the volume to keep its data across restarts and updates");
        // Name templates are expanded as for the first replica. A new service has no ID yet.
        foreach (var (name, mount) in VolumeMounts.Of(spec, old?.Id ?? new(""), slot: 1).DistinctBy(use => use.Name))
        {
            var (volume, oldMount) = (EngineNames.DisplayName(name), VolumeWarnings.EarlierMount(old, mount));
            if (oldMount is null && IsExternal(spec, mount) && !state.UnplacedVolumes.ContainsKey(name)
                && VolumeWarnings.IsOnNoNode(state, name))
                yield return Difference(ComposeDifferenceDto.MissingVolume, volume,
                    $"no node has the external volume {volume}, so it is created empty") with { EngineName = name };
            var wasShared = oldMount is not null && VolumeMounts.IsSharedByReplicas(old!.Spec, oldMount);
            if (!wasShared && MayGetCopyPerNode(state, spec, mount)
                && (VolumeFailover.IsClusterDefault(state) || !state.CopiesOf(name).Any(copy => copy.IsBound)))
                yield return Difference(ComposeDifferenceDto.CopyPerNode, volume,
                    $"volume {volume} is local: replicas on one node share its files, and other nodes get separate "
                    + $"copies. For one volume per replica, name it {volume}-" + "{{.Task.Slot}}");
        }
    }

    private static List<string> AnonymousTargets(StateSnapshot state, ServiceSpec spec, Service? old)
    {
        var targets = spec.Template.AllMounts()
            .Where(mount => mount is { Type: MountType.Volume, Source.Length: 0, Volume: null or { Driver: null } })
            .Select(mount => mount.Target).ToList();
        var createsTasks = targets.Count > 0 && (old is null
            || old.Spec.Template.ForceUpdate != spec.Template.ForceUpdate
            || !Canonical.Same(old.Spec.Template.Container, spec.Template.Container));
        return createsTasks ? targets.FindAll(target => !IsExpected(state, spec, MountSources.Normalize(target))) : [];
    }

    /// <summary>The volume has a stated backing, is kept already, or will be kept for a database. Inside another mount,
    /// it shows the image's files there, as <c>/app/node_modules</c> does.</summary>
    private static bool IsExpected(StateSnapshot state, ServiceSpec spec, string target) =>
        StatedValues.Apply(spec, new() { Target = target }).BackingRow == MountRow.Stated
        || ImageVolumes.MountAbove(spec.Template.Container, target).Length > 0
        || DefaultsAdmission.KeptVolumesOf(state, spec).Any(copy => copy.Owner!.Path == target)
        || (DefaultsAdmission.DataOf(state, spec).OfUnnamed("", "").Backing == Backing.Managed
            && spec.Template.AllContainers().Any(container => MayHaveServerData(container, target)));

    private static bool MayHaveServerData(ContainerSpec container, string target) =>
        ImageVolumes.MountAt(container, target) is { } unnamed
        && DatabaseServers.ClaimOf(container with
        {
            Mounts = container.Mounts.Replace(unnamed, unnamed with { Source = "unnamed" }),
        }) is { Server: not (DatabaseKind.None or DatabaseKind.Redis) } claim
        && (claim.Target.Length == 0 || claim.Target == target);

    /// <summary>A Compose stack labels its own volumes.</summary>
    private static bool IsExternal(ServiceSpec spec, Mount mount) =>
        spec.Labels.ContainsKey(StackLabels.Namespace) && !spec.Labels.ContainsKey(WorkloadLabels.Origin)
        && mount.Volume is { Driver: null } options && !options.Labels.ContainsKey(StackLabels.Namespace);

    private static bool MayGetCopyPerNode(StateSnapshot state, ServiceSpec spec, Mount mount) =>
        VolumeMounts.IsLocal(mount) && !mount.ReadOnly && !spec.Mode.IsGlobal
        && VolumeMounts.IsSharedByReplicas(spec, mount)
        && EffectiveValues.Of(state, spec, DefaultsAdmission.Resolve(state, spec).Data!, mount).ScopeRow
            is not (MountRow.Stated or MountRow.LogsOrCache)
        && !SharedCopyWarnings.SharesOneCopy(state, spec, mount);

    private static ComposeDifferenceDto Difference(string kind, string subject, string warning) =>
        new() { Kind = kind, Subject = subject, Warning = warning };
}
