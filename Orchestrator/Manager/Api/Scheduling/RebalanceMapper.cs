using Orchestrator.Contracts;
using Orchestrator.Control.Scheduling.Rebalancing;

namespace Orchestrator.Manager.Api.Scheduling;

internal static class RebalanceMapper
{
    /// <summary>Services that are told as left alone.</summary>
    private const int MostLeftAlone = 100;

    private const int MaxHotNodes = 10;

    public static RebalanceDto Write(RebalancePlan plan) => new()
    {
        Moves = [.. plan.Moves.Select(Write)],
        LeftAlone =
        [
            .. plan.LeftAlone.Take(MostLeftAlone).Select(
                left => new LeftAloneDto { Service = left.Service.UniqueName!, Why = left.Why }),
        ],
        UnderWay = plan.UnderWay,
        HotNodes = plan.HotNodes.IsEmpty ? null : [.. plan.HotNodes.Take(MaxHotNodes).Select(
            hot => new HotNodeDto { Name = hot.Node.Description.Hostname, LoadPercent = hot.LoadPercent })],
    };

    private static MoveDto Write(TaskMove move) => new()
    {
        Task = move.Task.Id.Value,
        Service = move.Service.UniqueName!,
        Slot = move.Task.Slot,
        From = move.From.Description.Hostname,
        To = move.To.Description.Hostname,
        Why = move.Why,
    };
}
