using Orchestrator.Control.Scheduling.Sharing;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Scheduling.Locality;

/// <summary>Keeps services together that share a <c>tmpfs</c> or <c>o=bind</c> volume, for one scheduling cycle. The
/// cluster stores no copies of such volumes, so only the tasks show where one is in use.</summary>
internal sealed class UntrackedSharing(StateSnapshot state)
{
    private readonly List<VolumeUse> _placed = [];

    private ILookup<string, VolumeUse> Stored => field ??= (
        from service in state.Services.Values
        where service.Spec.Template.HasMounts() && !service.Spec.Mode.IsGlobal
        from task in state.TasksOf(service.Id).Values
        where task.Eviction is null && SharedTasks.IsActive(task)
        from name in NamesOf(task)
        select new VolumeUse(name, service.Id, task.NodeId!.Value)).ToLookup(use => use.Name, StringComparer.Ordinal);

    /// <summary>The nodes on which other services use the task's volumes. Several replicas spread instead.</summary>
    public IEnumerable<NodeId> NodesOfOtherUsers(ServiceTask task) => NamesOf(task)
        .Where(_ => state.Service(task.ServiceId) is { } service && state.ReplicasOf(service) == 1)
        .SelectMany(name => Stored[name].Concat(_placed.Where(use => use.Name == name)))
        .Where(use => use.Service != task.ServiceId).Select(use => use.Node).Distinct();

    public void Place(ServiceTask task, NodeId node) =>
        _placed.AddRange(NamesOf(task).Select(name => new VolumeUse(name, task.ServiceId, node)));

    private IEnumerable<string> NamesOf(ServiceTask task) =>
        from mount in VolumeMounts.Of(state, task)
        let driver = mount.Mount.Volume?.Driver
        where VolumeDrivers.IsTmpfs(driver) || VolumeDrivers.BindPathOf(driver) is not null
        select mount.Name;

    private sealed record VolumeUse(string Name, ServiceId Service, NodeId Node);
}
