using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.Routing.Matching;

namespace Orchestrator.Tests.Support.Builders;

/// <summary>
/// Building the route matcher costs more than most tests. Every <see cref="ApiHost"/> maps the same routes in the same
/// order, so all use the matcher of the first one, and then their own endpoint at the matched position.
/// </summary>
internal sealed class SharedApiMatcher : EndpointSelector
{
    private static Matcher? _shared;

    public RouteEndpoint[] Endpoints { get; private set; } = [];

    /// <summary>Replaces the mapped routes with one that brings every request to this selector.</summary>
    public void TakeOver(IEndpointRouteBuilder routes)
    {
        Endpoints = [.. routes.DataSources.SelectMany(source => source.Endpoints).Cast<RouteEndpoint>()];
        routes.DataSources.Clear();
        routes.Map("/{**path}", _ => Task.CompletedTask);
    }

    public override async Task SelectAsync(HttpContext httpContext, CandidateSet candidates)
    {
        var matcher = LazyInitializer.EnsureInitialized(ref _shared, CreateMatcher);
        await matcher.MatchAsync(httpContext);
        httpContext.SetEndpoint(Endpoints[Array.IndexOf(matcher.Endpoints, httpContext.GetEndpoint())]);
    }

    private Matcher CreateMatcher()
    {
        var pipeline = new ApplicationBuilder(TestServer.CreateBuilder().Build().Services);
        pipeline.UseRouting().Run(_ => Task.CompletedTask);
        pipeline.UseEndpoints(routes => routes.DataSources.Add(new DefaultEndpointDataSource(Endpoints)));
        return new Matcher(Endpoints, pipeline.Build());
    }

    private sealed record Matcher(Endpoint[] Endpoints, RequestDelegate MatchAsync);
}
