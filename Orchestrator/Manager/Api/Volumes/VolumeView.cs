using Orchestrator.Control.Safety;
using Orchestrator.Control.Volumes;
using Orchestrator.Control.Volumes.Moves;
using Orchestrator.Control.Volumes.Paths;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Volumes;

/// <summary>Maps volumes to DTOs.</summary>
internal sealed class VolumeView(StateSnapshot state)
{
    private readonly VolumeUsers _users = new(state);
    private readonly InUse _inUse = new(state);

    public bool IsMissing(Volume volume) => _users.IsMissing(volume);

    /// <summary>Whether the copy was replaced after the backup from which the cluster state was restored.</summary>
    public bool IsSuperseded(Volume volume) => VolumeReference.To(volume)
        .IsSuperseded(state.Node(volume.NodeId)?.Description.Volumes?.Find(volume.EngineName));

    public IEnumerable<ClusterVolumeDto> Describe(IEnumerable<Volume> volumes) =>
        volumes.GroupBy(volume => volume.Name).Select(copies => new ClusterVolumeDto
        {
            Name = EngineNames.DisplayName(copies.Key),
            Path = copies.First().HostPath?.Source,
            Node = copies.FirstOrDefault(copy => copy.IsBound || copy is { IsActive: true, HostPath: not null })
                ?.Hostname ?? "",
            Copies =
            [
                .. copies.OrderBy(copy => !copy.IsActive).ThenBy(copy => copy.Hostname, StringComparer.Ordinal)
                    .Select(Describe),
            ],
            Move = MoveRecords.LatestOf(state, copies.Key) is { } move ? VolumeMoveMapper.ToDto(move) : null,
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
            var node => node.Status.State.Name(),
        },
        EngineName = volume is { IsFolder: true, IsIncomplete: false }
            ? NestedPaths.HolderOf(state, volume.Namespace, volume.HostPath!.Source, volume.NodeId)?.EngineName ?? ""
            : volume.EngineName,
        IsFolder = volume.IsFolder ? true : null,
        State = volume switch
        {
            { RemovalId.Length: > 0 } => VolumeCopyDto.Removing,
            { IsIncomplete: true } => VolumeCopyDto.Incomplete,
            { IsStale: true } => VolumeCopyDto.Stale,
            _ when IsMissing(volume) => VolumeCopyDto.Missing,
            _ when _users.UsersOf(volume).Any() || _inUse.Volumes.ServicesOf(volume).Any() => VolumeCopyDto.InUse,
            _ => VolumeCopyDto.Unused,
        },
        PerNode = volume.IsPerNode,
        Slots = volume.Slots,
        UsedBy = NamesOf(_users.UsersOf(volume)),
        FailsOver = NamesOf(_users.UsersOf(volume).Where(task => FailsOver(task, volume))),
        MovesInDrain = KeptVolumes.MustMove(state, volume, assumesDrain: true) ? true : null,
        Operation = volume.Lock?.Reason, // the operation that has locked the copy, such as a move
        CreatedAt = volume.Meta.CreatedAt,
        Warning = Wire.OrNull(volume.Warning),
        Advice = volume.IsActive ? AdviceFor(volume) : AdviceForInactive(volume),
    };

    private bool FailsOver(ServiceTask task, Volume volume) => task.PinnedNode is null
        && (KeptVolumes.KeeperOf(state, volume) is { } service
            ? KeptVolumes.MayLeaveBehind(state, service, volume)
            : VolumeMounts.Of(state, task).Any(
                mount => mount.Name == volume.Name && VolumeFailover.Of(state, task, mount) != FailoverPolicy.Never));

    private string[] NamesOf(IEnumerable<ServiceTask> tasks) =>
        [.. tasks.Select(state.NameOf).Distinct().Order(StringComparer.Ordinal)];

    private string? AdviceForInactive(Volume volume) =>
        volume is { IsStale: true, IsIncomplete: false, RemovalId: "", Lock: null }
        && state.Node(volume.NodeId) is not null
            ? $"to return to this data, scale the service to 0, and run {volume.ResetCommand()}" + (volume.IsFolder
                ? ""
                : $"; to delete all stale copies, run swarmnet volume rm --stale {EngineNames.Arguments(volume.Name)}")
            : null;

    private string? AdviceFor(Volume volume)
    {
        var (node, arguments) = (state.Node(volume.NodeId), EngineNames.Arguments(volume.Name));
        if (IsSuperseded(volume))
            return VolumeReference.To(volume).SupersededAdvice(volume.Hostname);
        if (IsMissing(volume))
            return VolumeAdvice.Lost(arguments);
        var nodeLostAdvice = VolumeAdvice.NodeLost(volume.Hostname, arguments);
        if (node is null)
            return nodeLostAdvice;
        return node.IsDown && !volume.Slots.IsEmpty ? $"bring the node back; or {nodeLostAdvice}" : null;
    }
}
