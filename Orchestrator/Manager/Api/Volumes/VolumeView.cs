using Orchestrator.Contracts;
using Orchestrator.Control.Safety;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Control.Volumes.Moves;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Volumes.Moves;

namespace Orchestrator.Manager.Api.Volumes;

/// <summary>Describes volumes for the API. A hold reserves a copy for a move, a backup or a restore.</summary>
internal sealed class VolumeView(StateSnapshot state)
{
    private readonly VolumeUsers _users = new(state);
    private readonly InUse _inUse = new(state);

    public static ApiException NotFound(string name) =>
        ApiException.Missing($"volume {EngineNames.Plain(name)} not found");

    /// <summary>For a request that needs one volume, but names a slot template.</summary>
    public static string TemplateProblem(StateSnapshot state, string ns, string template)
    {
        const int MaxNames = 20;
        var names = state.Volumes.Values.Where(copy => copy.Namespace == ns).Select(copy => copy.PlainName)
            .Where(name => SlotTemplates.Matches(template, name)).Distinct().ToArray();
        if (names.Length == 0)
            return $"no volume matches the template {template}";
        return $"{template} is a template: name one of its volumes, {string.Join(", ", names.Take(MaxNames))}"
            + (names.Length > MaxNames ? $" and {names.Length - MaxNames} more" : "");
    }

    public IEnumerable<ServiceTask> UsersOf(Volume volume) => _users.UsersOf(volume);

    public bool IsMissing(Volume volume) => _users.IsMissing(volume);

    public bool IsInUse(Volume volume) => UsersOf(volume).Any() || _inUse.Volumes.ServicesOf(volume).Any();

    public bool IsSuperseded(Volume volume) => VolumeReference.To(volume)
        .IsSuperseded(state.Node(volume.NodeId)?.Description.Volumes?.Find(volume.EngineName));

    public string[] NamesOf(IEnumerable<ServiceTask> tasks) =>
        [.. tasks.Select(state.NameOf).Distinct().Order(StringComparer.Ordinal)];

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
            var node => node.Status.State.Word(),
        },
        EngineName = volume.EngineName,
        State = volume switch
        {
            { Removal.Length: > 0 } => VolumeCopyDto.Removing,
            { IsIncomplete: true } => VolumeCopyDto.Incomplete,
            { IsStale: true } => VolumeCopyDto.Stale,
            _ when IsMissing(volume) => VolumeCopyDto.Missing,
            _ => IsInUse(volume) ? VolumeCopyDto.InUse : VolumeCopyDto.Unused,
        },
        PerNode = volume.IsPerNode,
        Slots = volume.Slots,
        UsedBy = NamesOf(UsersOf(volume)),
        FailsOver = NamesOf(UsersOf(volume).Where(
            task => task.OnlyNode is null && VolumeFailover.Of(state, task.ServiceId) != FailoverPolicy.Never)),
        Operation = volume.Hold?.Reason,
        CreatedAt = volume.Meta.CreatedAt,
        Warning = Wire.OrNull(volume.Warning),
        Advice = volume.IsActive ? AdviceFor(volume) : null,
        OlderNodeWarning = CurrentCopies.OlderNodeWarning(state.Node(volume.NodeId), volume.Name),
    };

    private string? AdviceFor(Volume volume)
    {
        var (node, arguments) = (state.Node(volume.NodeId), EngineNames.Arguments(volume.Name));
        if (IsSuperseded(volume))
            return VolumeReference.To(volume).SupersededAdvice(volume.Hostname);
        if (IsMissing(volume))
            return VolumeAdvice.Lost(arguments);
        var withoutNode = VolumeAdvice.NodeLost(volume.Hostname, arguments);
        if (node is null)
            return withoutNode;
        return node.IsDown && !volume.Slots.IsEmpty ? $"bring the node back; or {withoutNode}" : null;
    }
}
