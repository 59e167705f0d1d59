using Orchestrator.Control.Scheduling.Rebalancing;

namespace Orchestrator.Manager.Api.Scheduling;

/// <summary>Maps a rebalance plan to its DTO, whose field names are fixed by the released API: <c>LeftAlone</c> lists
/// the skipped services, <c>UnderWay</c> counts the moves in progress, and <c>Why</c> is a reason.</summary>
internal static class RebalanceMapper
{
    private const int MaxSkipped = 100;

    private const int MaxHotNodes = 10;

    public static RebalanceDto ToDto(RebalancePlan plan) => new()
    {
        Moves = [.. plan.Moves.Select(ToDto)],
        LeftAlone = [.. plan.SkippedServices.Take(MaxSkipped).Select(ToDto)],
        UnderWay = plan.InProgress,
        HotNodes = plan.HotNodes.IsEmpty ? null : [.. plan.HotNodes.Take(MaxHotNodes).Select(
            hot => new HotNodeDto { Name = hot.Node.Description.Hostname, LoadPercent = hot.LoadPercent })],
    };

    private static LeftAloneDto ToDto(SkippedService skipped) =>
        new() { Service = skipped.Service.UniqueName!, Why = skipped.Why };

    private static MoveDto ToDto(TaskMove move) => new()
    {
        Task = move.Task.Id.Value,
        Service = move.Service.UniqueName!,
        Slot = move.Task.Slot,
        From = move.From.Description.Hostname,
        To = move.To.Description.Hostname,
        Why = move.Why,
    };
}
