using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Names;

namespace Orchestrator.Manager.Sessions.Volumes;

/// <summary>Builds the volume part of the task assignments and removal requests that an agent receives. Pure.</summary>
internal static class AssignedVolumes
{
    /// <summary>Points each volume mount at the node's active copy of the volume, whose Docker name may differ. The
    /// managers do this, so that agents of every version mount the right Docker volume.</summary>
    public static Assignment AddTo(Assignment assignment, ServiceTask task, StateSnapshot state)
    {
        foreach (var (name, mount) in VolumeMounts.Of(state, task))
        {
            var copies = state.Volumes.StartingWith($"{name}/{assignment.NodeId.Value}/").Select(pair => pair.Value);
            // If the node's copy was replaced, a task that was evicted from it may still be starting, and create the
            // Docker volume under its default name. That volume needs the ID label too, or it would look user-created.
            var volume = copies.FirstOrDefault(copy => copy.IsActive)
                ?? copies.FirstOrDefault(copy => task.Eviction is not null && copy.EngineName == name);
            if (volume is null)
                continue;
            var options = mount.Volume ?? new VolumeOptions();
            var rewritten = mount with
            {
                Source = EngineNames.DisplayName(volume.EngineName), // the agent adds the namespace prefix
                Volume = options with { Labels = options.Labels.SetItem(LabelNames.VolumeId, volume.Id) },
            };
            // The agent refuses to start a task whose required volume is missing.
            var isRequired = volume is { IsActive: true, IsCreated: true }
                && VolumeFailover.Of(state, task.ServiceId) != FailoverPolicy.Always
                && !assignment.RequiredVolumes.Contains(VolumeReference.To(volume));
            assignment = assignment with
            {
                Template = assignment.Template.MapContainers(container => container with
                {
                    Mounts = [.. container.Mounts.Select(item => item == mount ? rewritten : item)],
                }),
                RequiredVolumes = isRequired
                    ? assignment.RequiredVolumes.Add(VolumeReference.To(volume))
                    : assignment.RequiredVolumes,
            };
        }
        if (HostPathPins.Of(state, state.SpecOf(task)) is { } pin)
            assignment = assignment with
            {
                Template = assignment.Template.MapContainers(container => container with
                {
                    Mounts = [.. container.Mounts.Select(mount => WithoutCreation(mount, pin, task, state))],
                }),
            };
        // A database that is loading a dump from a backup must get no traffic, so its host ports are not published.
        return DumpLoads.HasUnpublishedHostPorts(state, task) ? assignment with { HostPorts = [] } : assignment;
    }

    /// <summary>A pinned folder that a task has used is not created again: its disk may just not be mounted. The
    /// rejections for it count as evidence too, because they push the task that ran out of the history.</summary>
    private static Mount WithoutCreation(Mount mount, HostPathPin pin, ServiceTask task, StateSnapshot state)
    {
        if (mount is not { ReadOnly: false, Bind.CreateMountpoint: true }
            || !pin.Overlaps(MountSources.Normalize(mount.Source)))
            return mount;
        var hasExisted = state.TasksOf(task.ServiceId).Values.Any(old =>
            old.NodeId == task.NodeId && old.Meta.CreatedAt < task.Meta.CreatedAt
            && (VolumeMounts.HasRun(old) || old.Status.CannotMount(mount.Source))
            && state.SpecOf(old).Template.AllMounts().Any(used => used.Source == mount.Source));
        return hasExisted ? mount with { Bind = mount.Bind with { CreateMountpoint = false } } : mount;
    }

    public static ImmutableArray<VolumeRemoval> RemovalsOn(StateSnapshot state, NodeId node) =>
    [
        .. state.VolumesOn(node).Where(volume => volume is { RemovalId.Length: > 0, IsTombstone: false })
            .Select(volume => new VolumeRemoval { Id = volume.RemovalId, Volume = VolumeReference.To(volume) }),
    ];
}
