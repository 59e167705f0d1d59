using Orchestrator.Control.Store;
using Orchestrator.Core.Names;

namespace Orchestrator.Manager.Api.Volumes.Paths;

/// <summary>
/// Docker's client and releases before 0.4 send <c>./data</c> as a bind mount, which would hide the volume that the
/// path has become. Pure.
/// </summary>
internal static class PathVolumeAdmission
{
    /// <exception cref="ApiException">a bind mount takes the place of such a volume</exception>
    public static void Admit(StateSnapshot state, ImmutableArray<Change> changes)
    {
        foreach (var change in changes)
            if (change.Value is Service next && next.Spec.Template.HasMounts() && state.Service(next.Id) is { } old)
                Admit(old.Spec, next.Spec);
    }

    private static void Admit(ServiceSpec old, ServiceSpec next)
    {
        var mounts = next.Template.AllMounts();
        foreach (var volume in old.Template.AllMounts())
            if (volume.Volume?.Labels.GetValueOrDefault(UploadNames.PathLabel) is { } path
                && !mounts.Any(mount => mount.Source == volume.Source)
                && mounts.Any(mount => mount.Type == MountType.Bind && mount.Target.TrimEnd('/') == volume.Target))
                throw ApiException.Conflict($"the data of {path} is in volume {volume.Source}, and a bind mount at "
                    + $"{volume.Target} would hide it: deploy with swarmnet 0.4 or later. To use the bind mount "
                    + $"instead, first run: swarmnet service rm {old.Name}{Namespaces.Flag(old.Namespace)}");
    }
}
