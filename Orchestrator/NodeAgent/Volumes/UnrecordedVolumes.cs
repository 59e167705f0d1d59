using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.NodeAgent.Volumes;

/// <summary>The managers may delete a task without knowing that it has written to an image's volume, as after a cluster
/// restore. An identity file keeps such a volume when its container is removed, and has the node report it.</summary>
public static class UnrecordedVolumes
{
    /// <summary>A final status lists the task's volumes, unless the managers have set it.</summary>
    public static bool MayExist(TaskRecord task) => task.Assignment.KeepsImageVolumes
        && (!task.Status.State.IsTerminal() || task.Status.State == TaskState.Orphaned || !task.Status.Volumes.IsEmpty);

    /// <summary>These identities overwrite no other, so the volumes that the managers know stay as they are.</summary>
    public static IEnumerable<VolumeIdentityUpdate> Of(TaskRecord task, ContainerObservation? stopped) =>
        from volume in task.Status.Volumes.Concat(stopped?.Volumes ?? [])
        where volume.IsWritten && ImageVolumes.IsValid(volume)
            && task.Assignment.KeepsImageVolumeAt(volume.Container, volume.Path)
        let owner = volume.OwnerIn(task.Assignment.ServiceName, task.Assignment.Slot)
        select new VolumeIdentityUpdate
        {
            Volume = new() { Name = owner.VolumeName(), EngineName = volume.EngineName },
            Identity = VolumeIdentity.Unrecorded(task.Assignment.Namespace, owner, volume.EngineName),
        };

    /// <exception cref="RuntimeException">the container must not be removed yet</exception>
    public static async Task KeepAsync(
        IContainerRuntime runtime, TaskRecord task, string containerId, CancellationToken ct)
    {
        if (runtime is not IVolumeRuntime volumes || !MayExist(task))
            return;
        foreach (var update in Of(task, await runtime.InspectAsync(containerId, ct)))
        {
            try
            {
                if (await volumes.LocateVolumeAsync(update.Volume, ct) is { } data)
                    VolumeIdentityFile.Update(data, update.Identity);
            }
            catch (RuntimeException e) when (e.Failure == RuntimeFailure.Rejected)
            {
                // The daemon cannot reach the engine's files, and a retry would not change that.
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                throw RuntimeException.Pending($"cannot keep volume {update.Volume.Name}: {e.Message}");
            }
        }
    }
}
