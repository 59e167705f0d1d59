using Orchestrator.Control.Services;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Images;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Volumes;

/// <summary>Keeps a new image from serving the files of the old one. Docker copies an image's files only into an empty
/// volume, and no fact shows whether the user needs the new files or those that the tasks have written.</summary>
internal static class KeptImageFiles
{
    /// <exception cref="ApiException">a new image of the update would be hidden</exception>
    public static async Task RequireNoneAsync(
        ManagerContext manager, Service stored, ServiceSpec next, string registryAuth, CancellationToken ct)
    {
        if (manager.State.Volumes.IsEmpty || !DataDefaults.ApplyTo(next) || manager.Images is not { } images)
            return;
        var owners = KeptVolumes.Of(manager.State, stored.Spec).Select(copy => copy.Owner!)
            .Where(owner => owner is { HasImageFiles: true, IsDatabase: false }
                && KeptVolumes.IsUncovered(next.Template, owner))
            .DistinctBy(owner => (owner.Container, owner.Path));
        foreach (var owner in owners)
        {
            var image = ImageOf(next, owner)!;
            if (!await IsNewAsync(manager, stored, next, owner, ct))
                continue;
            var declared = manager.BuiltVolumes?.GetValueOrDefault(image)
                ?? await images.VolumesAsync(manager, image, Wire.OrNull(registryAuth), ct);
            if (declared?.Any(path => MountSources.IsWithin(owner.Path, MountSources.Normalize(path))) != false)
                throw ApiException.Conflict(
                    declared is null ? $"image {image} cannot be read, and {Advice(owner)}" : Advice(owner));
        }
    }

    /// <summary>An earlier image of the service is not new, so a rollback is never refused. A tag without a digest may
    /// have been built or loaded again, which matters only if the update replaces the tasks.</summary>
    private static async Task<bool> IsNewAsync(
        ManagerContext manager, Service stored, ServiceSpec next, ImageVolumeOwner owner, CancellationToken ct)
    {
        var (state, image) = (manager.State, ImageOf(next, owner)!);
        if (image != ImageOf(stored.Spec, owner))
            return state.RevisionsOf(stored.Id).All(revision => ImageOf(revision.Spec, owner) != image);
        var replacesTasks = next.Template.ForceUpdate != stored.Spec.Template.ForceUpdate
            || !TemplateIdentity.AreSameVersion(stored.Spec, next);
        return replacesTasks && owner.Container.Length == 0 && !ImageName.IsImmutable(image)
            && state.ActiveTasksOf(stored.Id).FirstOrDefault(task => task.Slot == owner.Slot) is { } running
            && await manager.Images!.HasTagMovedAsync(manager, running, image, ct);
    }

    private static string Advice(ImageVolumeOwner owner)
    {
        var name = (owner with { Slot = 0 }).VolumeName() + (owner.Slot > 0 ? "-{{.Task.Slot}}" : "");
        return $"{owner.Service} has written to {owner.Path}, which also has files of its old image. They would hide "
            + "those of the new one. To use the new files, mount an unnamed volume there. To keep the old files and "
            + $"the written ones, mount volume {name} there; in a Compose file, as an external volume";
    }

    private static string? ImageOf(ServiceSpec spec, ImageVolumeOwner owner) =>
        KeptVolumes.ContainerOf(spec.Template, owner)?.Image;
}
