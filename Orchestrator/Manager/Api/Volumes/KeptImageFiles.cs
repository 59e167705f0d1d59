using Orchestrator.Control.Volumes;

namespace Orchestrator.Manager.Api.Volumes;

/// <summary>Keeps a new image from serving the files of the old one. Docker copies an image's files only into an empty
/// volume, and no fact shows whether the user needs the new files or those that the tasks have written. Pure.</summary>
internal static class KeptImageFiles
{
    /// <param name="state">before the service is stored</param>
    /// <returns>null if the update is allowed</returns>
    public static string? Problem(StateSnapshot state, Service next)
    {
        if (state.Volumes.IsEmpty || state.Service(next.Id) is not { } old || !DataDefaults.ApplyTo(next.Spec))
            return null;
        var hiding =
            from copy in KeptVolumes.Of(state, next.Spec)
            let owner = copy.Owner!
            where owner is { HasImageFiles: true, IsDatabase: false }
            let image = ImageOf(next.Spec, owner)
            // A rollback is never refused.
            where image != ImageOf(old.Spec, owner)
                && state.RevisionsOf(old.Id).All(revision => ImageOf(revision.Spec, owner) != image)
            let name = (owner with { Slot = 0 }).VolumeName() + (owner.Slot > 0 ? "-{{.Task.Slot}}" : "")
            select $"{next.Spec.Name} has written to {owner.Path}, which also has files of its old image. They would "
                + "hide those of the new one. To use the new files, mount an unnamed volume there. To keep the old "
                + $"files and the written ones, mount volume {name} there; in a Compose file, as an external volume";
        return hiding.FirstOrDefault();
    }

    private static string? ImageOf(ServiceSpec spec, ImageVolumeOwner owner) =>
        KeptVolumes.ContainerOf(spec.Template, owner)?.Image;
}
