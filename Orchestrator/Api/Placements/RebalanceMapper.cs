using Orchestrator.Api.Contracts;
using Orchestrator.Scheduling.Rebalancing;

namespace Orchestrator.Api.Placements;

internal static class RebalanceMapper
{
    /// <summary>Services that are told as left alone.</summary>
    private const int MostLeftAlone = 100;

    public static RebalanceDto Write(RebalancePlan plan) => new()
    {
        Moves = [.. plan.Moves.Select(Write)],
        LeftAlone =
        [
            .. plan.LeftAlone.Take(MostLeftAlone).Select(
                left => new LeftAloneDto { Service = left.Service.UniqueName!, Why = left.Why }),
        ],
        UnderWay = plan.UnderWay,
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
