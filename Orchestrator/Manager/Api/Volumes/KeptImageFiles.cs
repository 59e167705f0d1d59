using Orchestrator.Control.Volumes;
using Orchestrator.Core.Names;

namespace Orchestrator.Manager.Api.Volumes;

/// <summary>Keeps a new image from serving the files of the old one. Docker copies an image's files only into an empty
/// volume, and no fact shows whether the user needs the new files or those that the tasks have written.</summary>
internal static class KeptImageFiles
{
    /// <exception cref="ApiException">a new image of the update would be hidden</exception>
    public static async Task RequireNoneAsync(
        ManagerContext manager, Service stored, ServiceSpec next, string registryAuth, CancellationToken ct)
    {
        // A preview may name an image that is only pushed afterwards.
        var isPreview = manager is { IsDryRun: true, IsSubmission: false };
        foreach (var owner in WithNewImage(manager.State, stored, next))
        {
            var declared = await manager.FindImageVolumes(
                manager, ImageOf(next, owner)!, registryAuth.Length > 0 ? registryAuth : null, ct);
            if (declared?.Any(path => MountSources.IsWithin(owner.Path, MountSources.Normalize(path))) ?? !isPreview)
                throw ApiException.Conflict(Describe(owner));
        }
    }

    /// <summary>An earlier image of the service is not new, so a rollback is never refused.</summary>
    private static IEnumerable<ImageVolumeOwner> WithNewImage(StateSnapshot state, Service stored, ServiceSpec next) =>
        state.Volumes.IsEmpty || !DataDefaults.ApplyTo(next)
            ? []
            : KeptVolumes.Of(state, stored.Spec).Select(copy => copy.Owner!)
                .Where(owner => owner is { HasImageFiles: true, IsDatabase: false }
                    && KeptVolumes.IsUncovered(next.Template, owner)
                    && state.RevisionsOf(stored.Id).Select(revision => revision.Spec).Append(stored.Spec)
                        .All(earlier => ImageOf(earlier, owner) != ImageOf(next, owner)))
                .DistinctBy(owner => (owner.Container, owner.Path));

    private static string Describe(ImageVolumeOwner owner)
    {
        var name = (owner with { Slot = 0 }).VolumeName() + (owner.Slot > 0 ? "-{{.Task.Slot}}" : "");
        return $"{owner.Service} has written to {owner.Path}, which also has files of its old image. They would hide "
            + "those of the new one. To use the new files, mount an unnamed volume there. To keep the old files and "
            + $"the written ones, mount volume {name} there; in a Compose file, as an external volume";
    }

    private static string? ImageOf(ServiceSpec spec, ImageVolumeOwner owner) =>
        KeptVolumes.ContainerOf(spec.Template, owner)?.Image;
}
