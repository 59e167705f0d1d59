using Orchestrator.Control.Volumes;
using Orchestrator.Control.Volumes.Paths;
using Orchestrator.Core.Names;

namespace Orchestrator.Manager.Sessions.Volumes;

/// <summary>Builds the volume part of the task assignments and removal requests that an agent receives. Pure.</summary>
internal static class AssignedVolumes
{
    public static Assignment AddTo(Assignment assignment, ServiceTask task, StateSnapshot state)
    {
        var readOnly = DumpLoads.ReadOnlyPathsOf(state, task);
        foreach (var use in VolumeMounts.Of(state, task))
        {
            var mount = use.Mount;
            if (readOnly.Contains(EngineNames.DisplayName(use.Name)))
            {
                mount = mount with { ReadOnly = true };
                assignment = MapMounts(assignment, item => item == use.Mount ? mount : item);
            }
            if (CopyToMount(use.Name, task, state) is not { } copy)
                continue;
            if (use.Owner is { } owner)
                assignment = WithKeptMount(assignment, owner, MountOfCopy(mount, copy));
            else
                assignment = MapMounts(assignment, item => item == mount ? MountOfCopy(mount, copy) : item);
            var reference = VolumeReference.To(copy);
            if (IsRequired(copy, task, state) && !assignment.RequiredVolumes.Contains(reference))
                assignment = assignment with { RequiredVolumes = assignment.RequiredVolumes.Add(reference) };
        }
        if (PathCopies.Of(state, state.SpecOf(task), task.Slot) is [_, ..] paths)
            assignment = MapMounts(assignment, mount => ProtectBoundFolder(mount, paths, task, state));
        if (readOnly.Length > 0)
            assignment = MapMounts(
                assignment, mount => readOnly.Contains(mount.Source) ? mount with { ReadOnly = true } : mount);
        assignment = ManagedPathMounts.Apply(assignment, task, state);
        // A database that is loading a dump from a backup must get no traffic, so its host ports are not published.
        return DumpLoads.HasUnpublishedHostPorts(state, task) ? assignment with { HostPorts = [] } : assignment;
    }

    public static ImmutableArray<VolumeRemoval> RemovalsOn(StateSnapshot state, NodeId node) =>
    [
        .. state.VolumesOn(node).Where(volume => volume is { RemovalId.Length: > 0, IsTombstone: false })
            .Select(volume => new VolumeRemoval
            {
                Id = volume.RemovalId,
                Volume = volume.IsFolder ? NestedPaths.ReferenceTo(state, volume) : VolumeReference.To(volume),
            }),
    ];

    private static Volume? CopyToMount(string name, ServiceTask task, StateSnapshot state)
    {
        var copies = state.Volumes.StartingWith($"{name}/{task.NodeId?.Value}/").Select(pair => pair.Value);
        if (copies.FirstOrDefault(copy => copy.IsActive) is { } active)
            return active;
        // For example, "volume reset" has evicted the task and deactivated its copy while the node was unreachable.
        // The node may still be starting the task, and Docker then creates the volume under its default name. Mounting
        // the inactive copy of that name adds the ID label. Without it, the volume would look as if a user created it.
        return task.Eviction is null ? null : copies.FirstOrDefault(copy => copy.EngineName == name);
    }

    /// <summary>The mount does not depend on the image: a version that expects its data elsewhere then refuses to
    /// start, instead of starting empty.</summary>
    private static Assignment WithKeptMount(Assignment assignment, ImageVolumeOwner owner, Mount mount)
    {
        var options = mount.Volume! with
        {
            NoCopy = true, // a task may have deleted the image's files
            Labels = KeptVolumes.NeedsDeclaration(assignment.Template, owner)
                ? mount.Volume.Labels.Add(StackLabels.IfDeclared, StackLabels.Exactly)
                : mount.Volume.Labels,
        };
        return assignment with
        {
            Template = KeptVolumes.AddMount(assignment.Template, owner, mount with { Volume = options }),
        };
    }

    /// <summary>The copy's Docker name may differ from the volume's name. The managers rewrite the mount, so that
    /// the agent mounts the right Docker volume.</summary>
    public static Mount MountOfCopy(Mount mount, Volume copy)
    {
        var options = mount.Volume ?? new VolumeOptions();
        return mount with
        {
            Source = EngineNames.DisplayName(copy.EngineName), // the agent adds the namespace prefix
            Volume = options with { Labels = options.Labels.SetItem(LabelNames.VolumeId, copy.Id) },
        };
    }

    /// <summary>The agent refuses to start a task whose required volume is missing. With
    /// <see cref="FailoverPolicy.Always"/>, the user has allowed the task to start without its data.</summary>
    private static bool IsRequired(Volume copy, ServiceTask task, StateSnapshot state) =>
        copy is { IsActive: true, IsCreated: true }
        && (VolumeFailover.Of(state, task.ServiceId) != FailoverPolicy.Always
            || VolumeInventory.IsAnonymous(copy.EngineName)); // the agent adds no namespace prefix to such a name

    /// <summary>Stops Docker from creating a bound folder that has existed before. If it is missing now, its disk may
    /// just not be mounted, so the node must reject the task instead of starting it on an empty folder.</summary>
    private static Mount ProtectBoundFolder(Mount mount, List<Volume> paths, ServiceTask task, StateSnapshot state)
    {
        if (mount is not { ReadOnly: false, Bind.CreateMountpoint: true })
            return mount;
        return paths.Exists(HostMount.Of(state.SpecOf(task), task.Slot, mount)!.Reaches)
            && HasExisted(mount.Source, task, state)
            ? mount with { Bind = mount.Bind with { CreateMountpoint = false } }
            : mount;
    }

    /// <summary>Whether an earlier task on the node has run with the folder, or was rejected because it was missing.
    /// The second case keeps the protection in force: each rejected task is replaced and the task history is limited,
    /// so after a few rejections it no longer has the task that ran.</summary>
    private static bool HasExisted(string folder, ServiceTask task, StateSnapshot state) =>
        state.TasksOf(task.ServiceId).Values
            .Where(old => old.NodeId == task.NodeId && old.Meta.CreatedAt < task.Meta.CreatedAt)
            .Where(old => VolumeMounts.HasRun(old) || old.Status.CannotMount(folder))
            .Any(old => state.SpecOf(old).Template.AllMounts().Any(mount => mount.Source == folder));

    private static Assignment MapMounts(Assignment assignment, Func<Mount, Mount> map) => assignment with
    {
        Template = assignment.Template.MapContainers(
            container => container with { Mounts = [.. container.Mounts.Select(map)] }),
    };
}
