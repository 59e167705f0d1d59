using Orchestrator.Control.Volumes;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Services;

namespace Orchestrator.Manager.Api.Volumes;

/// <summary>Keeps a database with a kept volume from serving an empty data directory. Nothing is
/// copied to a new mount at that path, or to a second replica. Pure.</summary>
internal static class KeptDatabases
{
    /// <param name="state">before the service is stored</param>
    /// <returns>null if the update is allowed</returns>
    public static string? Problem(StateSnapshot state, Service next)
    {
        if (state.Volumes.IsEmpty || state.Service(next.Id) is not { } old)
            return null;
        return NewMountProblem(state, old, next) ?? SecondReplicaProblem(state, old, next);
    }

    private static string? SecondReplicaProblem(StateSnapshot state, Service old, Service next)
    {
        if (next.Spec.Mode.IsGlobal || ServiceOptions.SingleWriter.IsSet(next.Spec)
            || AutoscaleOptions.MaxConcurrency(old.Spec) > 1 || AutoscaleOptions.MaxConcurrency(next.Spec) < 2)
            return null;
        // A sidecar's database belongs to its replica, and several copies show that the service had several servers.
        var copies = DefaultsAdmission.KeptVolumesOf(state, next.Spec)
            .Where(copy => copy.Owner is { IsDatabase: true, Container: "" });
        return copies.DistinctBy(copy => copy.Owner!.Slot).ToList() is [var only]
            ? $"{next.Spec.Name} has its database in volume {only.DisplayName}, and a second replica would serve an "
                + "empty one: keep one replica. If the servers replicate their data, set --single-writer none"
            : null;
    }

    private static string? NewMountProblem(StateSnapshot state, Service old, Service next)
    {
        if (!state.ActiveTasksOf(old.Id).Any())
            return null;
        var covered =
            from copy in KeptVolumes.Of(state, old.Spec)
            where HasDataDirectory(state, old, copy.Owner!)
                && DefaultsAdmission.DataOf(state, next.Spec).OfUnnamed(copy.Owner!.Container, "").Backing
                    == Backing.Managed
            from mount in MountsAt(next.Spec, copy.Owner!)
            where MayBeEmpty(state, next, mount, copy.Owner!) && !WasMounted(state, old, mount, copy.Owner!)
            select $"{next.Spec.Name} has its database in volume {copy.DisplayName}, and would start without it on "
                + $"{mount.Source}. To keep the data, mount that volume at {copy.Owner!.Path}; in a Compose file, as "
                + $"an external volume with that name. To use {mount.Source}, first run swarmnet service scale "
                + $"{next.Spec.Name}=0{Namespaces.Flag(next.Namespace)}";
        return covered.FirstOrDefault();
    }

    /// <summary>An image that was only tried may have left a volume at another path. Until an update has ended, the
    /// server that works is that of the earlier revision.</summary>
    private static bool HasDataDirectory(StateSnapshot state, Service service, ImageVolumeOwner owner)
    {
        var revision = service.UpdateStatus is { State: UpdateState.Updating or UpdateState.Paused, From: { } from }
            ? from
            : service.TemplateRevision;
        var claim = state.TasksOf(service.Id).Values
            .Where(task => task.Revision == revision && task.Status.Claim is not null)
            .MaxBy(task => task.Meta.CreatedAt)?.Status.Claim;
        return owner is { IsDatabase: true, Container: "" } && claim is { Target.Length: > 0 }
            ? claim.Target == owner.Path
            : owner.HasServerData;
    }

    private static IEnumerable<Mount> MountsAt(ServiceSpec spec, ImageVolumeOwner owner) =>
        (KeptVolumes.ContainerOf(spec.Template, owner)?.Mounts ?? [])
        .Where(mount => MountSources.Normalize(mount.Target) == owner.Path);

    /// <summary>A tmpfs states that the data is disposable, and a volume without a name gets the kept one.</summary>
    private static bool MayBeEmpty(StateSnapshot state, Service next, Mount mount, ImageVolumeOwner owner) =>
        mount.Type == MountType.Bind || VolumeMounts.Of(next.Spec, next.Id, owner.Slot)
            .Any(used => used.Mount == mount && VolumeWarnings.IsOnNoNode(state, used.Name));

    /// <summary>As in a rollback.</summary>
    private static bool WasMounted(StateSnapshot state, Service old, Mount mount, ImageVolumeOwner owner) =>
        state.RevisionsOf(old.Id).SelectMany(revision => MountsAt(revision.Spec, owner))
            .Any(earlier => earlier.Source == mount.Source);
}
