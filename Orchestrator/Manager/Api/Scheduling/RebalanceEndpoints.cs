using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Contracts;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Scheduling;

/// <summary>Evens out where tasks run.</summary>
internal sealed class RebalanceEndpoints(ApiContext context)
{
    private const int UsualMoves = 10;

    /// <summary>They are written in one step.</summary>
    private const int MostMoves = 1000;

    public void Map(IEndpointRouteBuilder routes) => routes.MapPost("/swarmnet/v1/rebalance", RebalanceAsync)
        .Requires(Verb.Update, "placement");

    private async Task RebalanceAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var request = await RequestBody.ReadAsync(http, WireJson.Default.RebalanceRequestDto);
        manager.Audit?.IsDryRun = request.DryRun == true;
        var most = request.MaxMoves ?? UsualMoves;
        if (most is < 1 or > MostMoves)
            throw ApiException.Bad($"MaxMoves: {most} is not a number from 1 to {MostMoves}");
        var usage = await UsagePlacement.ReadAsync(
            manager, manager.State.Services.Values.Select(service => service.Spec), http.RequestAborted);
        var rebalancing = new RebalanceWrites(manager, request.Services ?? [], most, usage);
        var plan = request.DryRun == true
            ? rebalancing.Plan(manager.State)
            : await rebalancing.BeginAsync(http.RequestAborted);
        await Respond.JsonAsync(http, RebalanceMapper.Write(plan), WireJson.Default.RebalanceDto);
    }
}
