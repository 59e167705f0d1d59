using Orchestrator.Control.Services;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Services;

namespace Orchestrator.Manager.Api.Volumes;

/// <summary>Says how <see cref="KeptVolumes"/> change the result of a command, and how to choose otherwise. Pure.
/// </summary>
internal static class KeptVolumeWarnings
{
    /// <param name="old">null for a new service</param>
    public static IEnumerable<string> Of(StateSnapshot state, ServiceSpec spec, Service? old)
    {
        var kept = DefaultsAdmission.KeptVolumesOf(state, spec).ToList();
        foreach (var copy in kept.DistinctBy(copy => (copy.Owner!.Container, copy.Owner.Path)))
        {
            var owner = copy.Owner!;
            if (old is null)
                yield return $"{spec.Name} starts with the data that an earlier service of that name wrote to "
                    + $"{owner.Path}. To start empty, scale it to 0, and run swarmnet volume rm --force "
                    + EngineNames.Arguments(copy.Name);
            else if (KeptVolumes.ImageOf(spec, owner) != KeptVolumes.ImageOf(old.Spec, owner)
                && KeptVolumes.ShouldMatchImage(spec, owner) && WasDiscardedEarlier(state, old, owner))
                yield return $"{spec.Name} now keeps all of {owner.Path}, and not only the mounts inside it, so the "
                    + $"new image finds the old files there. To discard them, set --storage {owner.Path}:backing=none, "
                    + "or mount an unnamed volume there";
            else if (spec.Update?.Order == UpdateOrder.StartFirst && !TemplateIdentity.Matches(old.Spec)(spec))
                yield return $"the old tasks of {spec.Name} stop first, because their replacements get their data in "
                    + $"{owner.Path}. If that data is disposable, mount a tmpfs there, or set --storage "
                    + $"{owner.Path}:backing=none";
        }
        var unmounted = old is null ? [] : KeptVolumes.Of(state, old.Spec).Except(kept);
        foreach (var copy in unmounted.DistinctBy(copy => (copy.Owner!.Container, copy.Owner.Path)))
            if (!VolumeMounts.Of(spec, old!.Id, copy.Owner!.Slot).Any(mount => mount.Name == copy.Name))
                yield return $"{spec.Name} no longer mounts the data that it wrote to {copy.Owner.Path}. It is kept in "
                    + $"volume {copy.DisplayName}: to use it, mount that volume"
                    + (StorageLabelOf(spec) == StorageLabelOf(old.Spec)
                        ? ""
                        : ". Tasks that keep running use that data until swarmnet service update --force "
                            + spec.Name + Namespaces.Flag(spec.Namespace));
    }

    private static string? StorageLabelOf(ServiceSpec spec) =>
        spec.Labels.GetValueOrDefault(ServiceOptions.Storage.Label);

    /// <summary>Before values were stored, a writable mount inside an image's volume made that volume disposable.
    /// </summary>
    private static bool WasDiscardedEarlier(StateSnapshot state, Service old, ImageVolumeOwner owner) =>
        state.DataOf(old) is var data && data.OfUnnamed(owner.Container, "").BackingRow == MountRow.Earlier
        && KeptVolumes.ContainerOf(old.Spec.Template, owner) is { } container
        && data.DataOf(container).Select(mount => MountSources.Normalize(mount.Target))
            .Any(target => target != owner.Path && MountSources.IsWithin(target, owner.Path));
}
