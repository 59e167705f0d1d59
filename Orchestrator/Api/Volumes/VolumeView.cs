using Orchestrator.Allocation.Volumes;
using Orchestrator.Api.Common;
using Orchestrator.Api.Contracts;
using Orchestrator.Api.Volumes.Moves;
using Orchestrator.Model;
using Orchestrator.Model.Options;
using Orchestrator.Store;

namespace Orchestrator.Api.Volumes;

/// <summary>The volumes of a state with their users. Use is derived from tasks, so it cannot get stuck.</summary>
internal sealed class VolumeView(StateSnapshot state)
{
    private readonly ILookup<(string Name, NodeId? Node), ServiceTask> _tasks = (
        from service in state.Services.Values
        where state.RevisionsOf(service.Id).Any(revision => revision.Spec.Template.HasMounts())
        from task in state.TasksOf(service.Id).Values.Concat(NextRunOf(service))
        where VolumeMounts.NeedsVolumes(task)
        from name in VolumeMounts.Of(state, task).Select(mount => mount.Name).Distinct()
        select (Name: name, Task: task)).ToLookup(use => (use.Name, use.Task.NodeId), use => use.Task);

    public static ApiException NotFound(string name) =>
        ApiException.Missing($"volume {EngineNames.Plain(name)} not found");

    /// <summary>Tasks that use the copy, or wait for it.</summary>
    public IEnumerable<ServiceTask> UsersOf(Volume volume) => volume.IsActive
        ? _tasks[(volume.Name, volume.NodeId)].Concat(_tasks[(volume.Name, null)].Where(
            task => VolumeMounts.SlotOf(state, task) is { } slot && (volume.IsBound || volume.Slots.Contains(slot)
                || state.SpecOf(task).Mode.IsPerNode)))
        : [];

    public string[] NamesOf(IEnumerable<ServiceTask> tasks) =>
        [.. tasks.Select(state.NameOf).Distinct().Order(StringComparer.Ordinal)];

    /// <summary>The node's complete inventory lacks a volume that it once had.</summary>
    public bool IsMissing(Volume volume) => volume.IsCreated
        && state.Node(volume.NodeId)?.Description is { RuntimeError.Length: 0 } node
        && node.Abilities.HasFlag(AgentAbilities.Volumes) && node.Volumes?.Volumes.Length != VolumeInventory.MaxVolumes
        && !VolumeReference.To(volume).Matches(node.Volumes?.Find(volume.EngineName));

    public IEnumerable<ClusterVolumeDto> Describe(IEnumerable<Volume> volumes) =>
        volumes.GroupBy(volume => volume.Name).Select(copies => new ClusterVolumeDto
        {
            Name = EngineNames.Plain(copies.Key),
            Node = copies.FirstOrDefault(copy => copy.IsBound)?.Hostname ?? "",
            Copies =
            [
                .. copies.OrderBy(copy => !copy.IsActive).ThenBy(copy => copy.Hostname, StringComparer.Ordinal)
                    .Select(Describe),
            ],
            Move = MoveRequests.LatestOf(state, copies.Key) is { } move ? VolumeMoveMapper.ToDto(move) : null,
        });

    public VolumeCopyDto Describe(Volume volume) => new()
    {
        Id = volume.Id,
        NodeId = volume.NodeId.Value,
        Node = volume.Hostname,
        NodeState = state.Node(volume.NodeId) switch
        {
            null => "removed",
            { IsReady: true, Spec.Availability: Availability.Drain } => "drained",
            var node => node.Status.State.Word(),
        },
        EngineName = volume.EngineName,
        State = volume.Removal.Length > 0 ? VolumeCopyDto.Removing
            : volume.IsIncomplete ? VolumeCopyDto.Incomplete
            : volume.IsStale ? VolumeCopyDto.Stale
            : IsMissing(volume) ? VolumeCopyDto.Missing
            : UsersOf(volume).Any() ? VolumeCopyDto.InUse
            : VolumeCopyDto.Unused,
        PerNode = volume.IsPerNode,
        Slots = volume.Slots,
        UsedBy = NamesOf(UsersOf(volume)),
        FailsOver = NamesOf(UsersOf(volume).Where(
            task => task.OnlyNode is null && VolumeFailover.Of(state, task.ServiceId) != FailoverPolicy.Never)),
        Operation = volume.Hold?.Reason,
        CreatedAt = volume.Meta.CreatedAt,
        Warning = Wire.OrNull(volume.Warning),
    };

    /// <summary>A scheduled job needs its volumes between its runs too.</summary>
    private static IEnumerable<ServiceTask> NextRunOf(Service service) =>
        ServiceOptions.Schedule.IsSet(service.Spec)
            ? Enumerable.Range(1, (int)Math.Max(1, service.Spec.Mode.TotalCompletions)).Select(slot => new ServiceTask
            {
                Id = default, ServiceId = service.Id, Revision = service.TemplateRevision, Slot = slot,
            })
            : [];
}
