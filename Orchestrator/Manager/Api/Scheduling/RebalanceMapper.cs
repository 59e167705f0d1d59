using Orchestrator.Contracts;
using Orchestrator.Control.Scheduling.Rebalancing;

namespace Orchestrator.Manager.Api.Scheduling;

internal static class RebalanceMapper
{
    private const int MaxSkipped = 100;

    private const int MaxHotNodes = 10;

    public static RebalanceDto ToDto(RebalancePlan plan) => new()
    {
        Moves = [.. plan.Moves.Select(ToDto)],
        LeftAlone =
        [
            .. plan.SkippedServices.Take(MaxSkipped).Select(
                skipped => new LeftAloneDto { Service = skipped.Service.UniqueName!, Why = skipped.Why }),
        ],
        UnderWay = plan.InProgress,
        HotNodes = plan.HotNodes.IsEmpty ? null : [.. plan.HotNodes.Take(MaxHotNodes).Select(
            hot => new HotNodeDto { Name = hot.Node.Description.Hostname, LoadPercent = hot.LoadPercent })],
    };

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
