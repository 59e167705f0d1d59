using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.StoredData;

/// <summary>Completes the kept volumes of version 0.7 from the specs of their services. Pure.</summary>
internal static class EarlierImageVolumes
{
    public static IEnumerable<Change> Migrate(StateSnapshot state, DateTimeOffset now)
    {
        var changeSet = new VolumeChangeSet(state, now);
        foreach (var copy in state.Volumes.Values)
        {
            if (copy.Owner is not { } owner || KeptVolumes.ServiceOf(state, copy) is not { } service
                || KeptVolumes.ContainerOf(service.Spec.Template, owner) is not { } container)
                continue;
            var completed = copy with
            {
                Owner = owner with { MountAbove = ImageVolumes.MountAbove(container, owner.Path) },
            };
            // The database runs on a stated volume, which is about to be adopted. The older data must not replace it.
            var isReplaced = copy.IsActive && owner.IsDatabase
                && ImageVolumes.MountAt(container, owner.Path) is { } stated && ImageVolumes.IsUnnamed(stated);
            changeSet.Put(isReplaced ? completed.AsStale() : completed);
        }
        return changeSet.Changes;
    }
}
