using Orchestrator.Control.Volumes.Paths;

namespace Orchestrator.Control.Volumes;

/// <summary>The definition of "this task has local data". Pure.</summary>
public static class LocalData
{
    /// <summary>The task's replacement would wait for its node, or start elsewhere without the data.</summary>
    public static bool Has(StateSnapshot state, ServiceTask task) => IsOn(state, task, task.NodeId)
        || state.SpecOf(task).Template.AllMounts().Any(mount => mount is { Type: MountType.Bind, ReadOnly: false })
        || (state.SpecOf(task).Template.HasMounts() && state.DataOf(task).DataOf(state.SpecOf(task).Template)
            .Any(mount => EffectiveValues.Of(state, task, mount).Backing is Backing.Host or Backing.Managed));

    /// <summary>The node has a volume or a bound path of the task, even a read-only one.</summary>
    internal static bool IsOn(StateSnapshot state, ServiceTask task, NodeId? node) =>
        node is { } id && state.HasMounts(state.SpecOf(task))
        && (PathCopies.Of(state, state.SpecOf(task), task.Slot).Exists(copy => copy.NodeId == id)
            || VolumeMounts.Of(state, task).Any(mount => mount.IsLocalOn(state.Node(id))));
}
