using Orchestrator.Control.Volumes.Paths;

namespace Orchestrator.Control.Volumes;

/// <summary>The kind of data that a task mounts from its node's disk, from weakest to strongest tie.</summary>
internal enum LocalDataKind
{
    None,

    /// <summary>Only read-only host paths that pin the task to no node, such as <c>/etc/localtime</c>.</summary>
    HostFiles,

    /// <summary>Data that the cluster does not track. A replacement may start elsewhere without it.</summary>
    Untracked,

    /// <summary>A local volume, or a relative bind mount that pins the task to the node, even if read-only.</summary>
    Pinned,
}

/// <summary>The definition of "this task has local data". Pure.</summary>
public static class LocalData
{
    /// <summary>The task's replacement would wait for its node, or start elsewhere without the data.</summary>
    public static bool Has(StateSnapshot state, ServiceTask task) => KindOf(state, task) >= LocalDataKind.Untracked;

    internal static LocalDataKind KindOf(StateSnapshot state, ServiceTask task) => KindOn(state, task, task.NodeId);

    /// <param name="node">null for a task without a node, which is never pinned</param>
    internal static LocalDataKind KindOn(StateSnapshot state, ServiceTask task, NodeId? node)
    {
        var spec = state.SpecOf(task);
        if (!state.HasMounts(spec))
            return LocalDataKind.None;
        if (node is { } id && (PathCopies.Of(state, spec, task.Slot).Exists(copy => copy.NodeId == id)
            || VolumeMounts.Of(state, task).Any(mount => mount.IsLocalOn(state.Node(id)))))
            return LocalDataKind.Pinned;
        return spec.Template.AllMounts().Select(KindOf).DefaultIfEmpty().Max();
    }

    private static LocalDataKind KindOf(Mount mount) => mount.Type switch
    {
        MountType.Bind => mount.ReadOnly ? LocalDataKind.HostFiles : LocalDataKind.Untracked,
        MountType.Volume when mount.Source.Length == 0 || mount.IsScratch() => LocalDataKind.None,
        MountType.Volume => VolumeDrivers.IsRemote(mount.Volume?.Driver) ? LocalDataKind.None : LocalDataKind.Untracked,
        MountType.Tmpfs => LocalDataKind.None,
    };
}
