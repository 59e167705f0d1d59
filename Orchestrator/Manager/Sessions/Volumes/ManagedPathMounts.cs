using Orchestrator.Control.Volumes.Paths;
using Orchestrator.Core.Names;

namespace Orchestrator.Manager.Sessions.Volumes;

/// <summary>Gives a task the managed copies of its host paths in place of those paths. Its spec stays as it was
/// deployed. Pure.</summary>
internal static class ManagedPathMounts
{
    public static Assignment Apply(Assignment assignment, ServiceTask task, StateSnapshot state)
    {
        var spec = state.SpecOf(task);
        var managed = HostMount.AllOf(spec, task.Slot)
            .SelectMany(mount => PathCopies.Around(state, spec.Namespace, mount.Path))
            .Where(copy => copy.IsManagedPath && copy.NodeId == task.NodeId).DistinctBy(copy => copy.Key).ToList();
        if (managed.Count == 0)
            return assignment;
        List<Volume> mounted = [];
        var template = assignment.Template.MapContainers(container => container with
        {
            Mounts =
            [
                .. container.Mounts.Select(Replace).Concat(container.Mounts.SelectMany(CopiesBelow))
                    .DistinctBy(mount => MountSources.Normalize(mount.Target)),
            ],
        });
        var required = mounted.Where(copy => copy.IsCreated).DistinctBy(copy => copy.Key).Select(VolumeReference.To);
        return assignment with { Template = template, RequiredVolumes = assignment.RequiredVolumes.AddRange(required) };

        Mount Replace(Mount mount) => PathOf(mount) is { } path
            && NestedPaths.HolderOf(state, spec.Namespace, path, task.NodeId) is { } holder
                ? MountOf(holder, path, mount.Target, mount.ReadOnly)
                : mount;

        // A folder with a record shows the paths inside it, also those that have moved into a volume by themselves.
        IEnumerable<Mount> CopiesBelow(Mount mount) =>
            from copy in managed
            let path = PathOf(mount)
            let relative = path is null ? null : PathNames.RelativePath(path, copy.HostPath!.Source)
            where relative is { Length: > 0 } && PathCopies.At(state, spec.Namespace, path).Any()
            select MountOf(copy, copy.HostPath!.Source, Path.Join(mount.Target, relative), mount.ReadOnly);

        string? PathOf(Mount mount) => HostMount.Of(spec, task.Slot, mount) is { } host
            ? Path.TrimEndingDirectorySeparator(Path.Join(host.Path, mount.Volume?.Subpath))
            : null;

        Mount MountOf(Volume copy, string path, string target, bool isReadOnly)
        {
            mounted.Add(copy);
            var options = new VolumeOptions { NoCopy = true, Subpath = NestedPaths.SubpathIn(copy, path) };
            return AssignedVolumes.MountOfCopy(
                new() { Type = MountType.Volume, Target = target, ReadOnly = isReadOnly, Volume = options }, copy);
        }
    }
}
