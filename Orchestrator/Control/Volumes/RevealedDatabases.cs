using Orchestrator.Control.Safety;

namespace Orchestrator.Control.Volumes;

/// <summary>Revokes <see cref="ReplicaSharing"/> for replicas that turn out to be database servers when the first one
/// is prepared. That one keeps the copy, and the others are placed again, each with its node's own. Pure.</summary>
/// <remarks>Only a new volume is split. Beside existing data, an empty server would answer the same clients.</remarks>
internal static class RevealedDatabases
{
    /// <param name="tasks">the reported tasks with their new statuses, by ID; evictions are added to them</param>
    public static void SplitCopies(
        StateSnapshot state, VolumeChangeSet volumes, SortedDictionary<string, ServiceTask> tasks, DateTimeOffset now)
    {
        foreach (var task in tasks.Values.Where(task => task is { Status.Claim: not null, MayStart: false }).ToList())
        {
            if (!task.IsDesiredToRun() || task.Status.State != TaskState.Ready || tasks[task.Key].Eviction is not null
                || state.Service(task.ServiceId) is not { } service
                || ReportedClaims.AddTo(ResolvedDefaults.None, service.Spec, task.Status.Claim).Claims.IsEmpty)
                continue;
            var fresh = (
                from mount in VolumeMounts.Of(state, task)
                where IsNew(state, mount.Name, task.NodeId!.Value)
                let copy = volumes.ActiveOn(mount.Name, task.NodeId!.Value)
                where copy is { Lock: null } && (copy.IsPerNode || IsSharedByDefault(state, service, mount))
                select copy).ToList();
            if (!fresh.Exists(copy => copy.IsBound) || state.TasksOf(service.Id).Values.Any(WriterGate.MayRun))
                continue;
            var others = state.ActiveTasksOf(service.Id).Where(other => other.Slot != task.Slot).Select(state.NameOf);
            foreach (var copy in fresh)
                volumes.Put(copy with { IsPerNode = true, Slots = copy.Slots.RemoveRange(others) });
            foreach (var stored in state.ActiveTasksOf(service.Id))
                if (stored.Slot != task.Slot && stored.NodeId == task.NodeId)
                    tasks[stored.Key] = StopPermit.Unconditional(StopCause.OutdatedCopy, now).Evict(
                        tasks.GetValueOrDefault(stored.Key) ?? stored,
                        "each database server needs its own copy of the volume");
        }
    }

    /// <summary>No container had the volume before this report. The node may list it already, with its label.</summary>
    private static bool IsNew(StateSnapshot state, string name, NodeId node) =>
        state.CopiesOf(name).ToList() is [{ IsCreated: false } copy]
        && (state.Node(node)?.Description.Volumes?.Find(copy.EngineName)?.Id ?? copy.Id) == copy.Id;

    private static bool IsSharedByDefault(StateSnapshot state, Service service, VolumeMount mount) =>
        VolumeMounts.IsSharedByReplicas(service.Spec, mount.Mount)
        && ReplicaSharing.IsShared(state, service, mount.Mount)
        && EffectiveValues.Of(state, service, mount.Mount).ScopeRow != MountRow.Stated
        && new MountingServices(state, [.. state.Services.Values.Select(other => (other, other.Spec))])
            .Of(mount.Name).All(other => other.Id == service.Id);
}
