using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Control.Scheduling.Rebalancing;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Scheduling;

/// <summary>Marks the tasks that a rebalance moves. Reconciliation then replaces them.</summary>
internal sealed class RebalanceEndpoints(ApiContext context)
{
    private const int DefaultMoves = 10;

    /// <summary>All moves are written in one transaction.</summary>
    private const int MoveLimit = 1000;

    public void Map(IEndpointRouteBuilder routes) => routes.MapPost("/swarmnet/v1/rebalance", RebalanceAsync)
        .Requires(Verb.Update, "placement");

    private async Task RebalanceAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var request = await RequestBody.ReadAsync(http, WireJson.Default.RebalanceRequestDto);
        manager.Audit?.IsDryRun = request.DryRun == true;
        var maxMoves = request.MaxMoves ?? DefaultMoves;
        if (maxMoves is < 1 or > MoveLimit)
            throw ApiException.Bad($"MaxMoves: {maxMoves} is not a number from 1 to {MoveLimit}");
        var usage = await UsagePlacement.ReadAsync(
            manager, manager.State.Services.Values.Select(service => service.Spec), http.RequestAborted);
        var plan = Plan(manager.State);
        if (request.DryRun != true && !plan.Moves.IsEmpty)
            await manager.CommitAsync(state =>
            {
                plan = Plan(state);
                return Rebalancer.Evict(plan.Moves, manager.Time.GetUtcNow());
            }, http.RequestAborted);
        await Respond.JsonAsync(http, RebalanceMapper.ToDto(plan), WireJson.Default.RebalanceDto);

        RebalancePlan Plan(StateSnapshot state)
        {
            var scope = request.Services is { Count: > 0 } names
                ? new RebalanceScope(Find(state.In(manager.Namespace), names), maxMoves, WithLocalData: true)
                : new RebalanceScope(state.Services.Values, maxMoves, WithLocalData: false);
            return Rebalancer.Plan(state, scope, manager.Time.GetUtcNow(), usage);
        }
    }

    private static IEnumerable<Service> Find(StateSnapshot state, IReadOnlyList<string> names) =>
        names.Select(name => Lookups.Service(state, name ?? "")).DistinctBy(service => service.Id);
}
