using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Control.Usage.History;
using Orchestrator.Control.Usage.Recommending;
using Orchestrator.Core.Access;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Usage;

/// <summary>Serves the usage time series of services and nodes, from this manager's replica of the history.</summary>
internal sealed class UsageHistoryEndpoints(ApiContext context)
{
    private const int MinPeriod = 60; // seconds

    /// <summary>The maximum number of points in a response if the request specifies no step.</summary>
    private const int DefaultPoints = 720;

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet("/swarmnet/v1/services/{id}/usage", ServiceAsync).Requires(Verb.Read, "usage");
        routes.MapGet("/swarmnet/v1/services/{id}/recommendation", RecommendAsync).Requires(Verb.Read, "usage");
        routes.MapGet("/swarmnet/v1/nodes/{id}/usage", NodeAsync).Requires(Verb.Read, "usage");
    }

    private Task ServiceAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var service = Lookups.Service(manager.State, http.RouteText("id"));
        var (key, read) = (HistoryRow.KeyOf(service.Id), ReaderOf(http, manager));
        var (usage, deploymentsAndScalings) = (read(key), read(HistoryRow.AnnotationKeyOf(key)));
        var responses = GatewayRules.UsesProxy(service.Spec) ? ResponseSeries.Read(service.Id, read) : null;
        return Respond.JsonAsync(
            http, UsageHistoryMapper.ToDto(service, usage, deploymentsAndScalings, responses),
            UsageHistoryJson.Wire.UsageHistoryDto);
    }

    private Task NodeAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var state = manager.State;
        var node = Lookups.Node(state, http.RouteText("id"));
        var timeline = ReaderOf(http, manager)(HistoryRow.KeyOf(node.Id));
        return Respond.JsonAsync(
            http, UsageHistoryMapper.ToDto(node, state.AllocatedOn(node.Id), timeline),
            UsageHistoryJson.Wire.UsageHistoryDto);
    }

    private Task RecommendAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var (state, now) = (manager.State, manager.Time.GetUtcNow().ToUnixTimeSeconds());
        var service = Lookups.Service(state, http.RouteText("id"));
        var age = Math.Max(MinPeriod, now - service.Meta.CreatedAt.ToUnixTimeSeconds());
        var period = Math.Min(PeriodOf(http, HistoryTier.Coarsest.Retention), age);
        var used = ObservedUsage.Of(
            Read(manager, HistoryRow.KeyOf(service.Id), now - period, now, HistoryTier.Covering(period).Step));
        var fit = new SizingFit(state, service);
        var recommendation = Recommender.For(service.Spec, used, fit.MaxCpuLimit);
        var dto = UsageHistoryMapper.ToDto(service, used, recommendation);
        dto.Obstacle = recommendation.Proposed is { } proposed ? fit.BlockerFor(proposed) : "there is too little data";
        return Respond.JsonAsync(http, dto, UsageHistoryJson.Wire.RecommendationDto);
    }

    /// <returns>a function that reads a time series by key, with the request's period and step in seconds</returns>
    private static Func<ulong, UsageTimeline> ReaderOf(HttpContext http, ManagerContext manager)
    {
        var period = PeriodOf(http, HistoryTier.Finest.Retention);
        var finest = HistoryTier.Covering(period).Step; // the finest resolution that is retained for this long
        var step = http.Number("step", "whole")
            ?? (ulong)(finest * (((period - 1) / (finest * DefaultPoints)) + 1));
        if (step == 0 || step % (ulong)finest != 0 || step > (ulong)period)
            throw ApiException.Bad($"step: must be a multiple of {finest} seconds, and at most the period of {period}");
        var now = manager.Time.GetUtcNow().ToUnixTimeSeconds();
        return key => Read(manager, key, now - period, now, (int)step);
    }

    private static int PeriodOf(HttpContext http, int defaultPeriod)
    {
        var period = http.Number("period", "whole") ?? (ulong)defaultPeriod;
        if (period < MinPeriod || period > (ulong)HistoryTier.Coarsest.Retention)
            throw ApiException.Bad(
                $"period: must be from {MinPeriod} to {HistoryTier.Coarsest.Retention} seconds (14 days)");
        return (int)period;
    }

    private static UsageTimeline Read(ManagerContext manager, ulong key, long from, long until, int step) =>
        manager.History?.ReadTimeline(key, from, until, step) ?? new(from, step, []);
}
