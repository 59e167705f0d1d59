using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Contracts;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Scheduling;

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
        var rebalancing = new RebalanceWrites(manager, request.Services ?? [], maxMoves, usage);
        var plan = request.DryRun == true
            ? rebalancing.Plan(manager.State)
            : await rebalancing.BeginAsync(http.RequestAborted);
        await Respond.JsonAsync(http, RebalanceMapper.ToDto(plan), WireJson.Default.RebalanceDto);
    }
}
