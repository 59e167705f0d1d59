using Orchestrator.Control.Services;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Manager.Api.Volumes;

/// <summary>Says how <see cref="KeptVolumes"/> change the result of a command, and how to choose otherwise. Pure.
/// </summary>
internal static class KeptVolumeWarnings
{
    /// <param name="old">null for a new service</param>
    public static IEnumerable<string> Of(StateSnapshot state, ServiceSpec spec, Service? old)
    {
        if (!DataDefaults.ApplyTo(spec))
            yield break;
        var kept = KeptVolumes.Of(state, spec).ToList();
        foreach (var copy in kept.DistinctBy(copy => (copy.Owner!.Container, copy.Owner.Path)))
        {
            var owner = copy.Owner!;
            if (old is null)
                yield return $"{spec.Name} starts with the data that an earlier service of that name wrote to "
                    + $"{owner.Path}. To start empty, scale it to 0, and run swarmnet volume rm --force "
                    + EngineNames.Arguments(copy.Name);
            else if (!owner.IsDatabase && HasOtherImage(spec, old.Spec, owner))
                yield return $"{spec.Name} has written to {owner.Path}. If the new image declares that volume too, the "
                    + "files there stay, and hide the image's. If they are disposable, mount an unnamed volume there";
            else if (spec.Update?.Order == UpdateOrder.StartFirst && !TemplateIdentity.Matches(old.Spec)(spec))
                yield return $"the old tasks of {spec.Name} stop first, because their replacements get their data in "
                    + $"{owner.Path}. If that data is disposable, mount a tmpfs or an unnamed volume there";
        }
        var unmounted = old is null ? [] : KeptVolumes.Of(state, old.Spec).Except(kept);
        foreach (var copy in unmounted.DistinctBy(copy => (copy.Owner!.Container, copy.Owner.Path)))
            if (!VolumeMounts.Of(spec, old!.Id, copy.Owner!.Slot).Any(mount => mount.Name == copy.Name))
                yield return $"{spec.Name} no longer mounts the data that it wrote to {copy.Owner.Path}. It is kept in "
                    + $"volume {copy.DisplayName}: to use it, mount that volume";
    }

    private static bool HasOtherImage(ServiceSpec spec, ServiceSpec old, ImageVolumeOwner owner) =>
        KeptVolumes.ContainerOf(spec.Template, owner)?.Image != KeptVolumes.ContainerOf(old.Template, owner)?.Image;
}
