using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orchestrator.Api.Backups;
using Orchestrator.Api.Events;
using Orchestrator.Api.Http;
using Orchestrator.Api.Images;
using Orchestrator.Api.Info;
using Orchestrator.Api.Logs;
using Orchestrator.Api.Metrics;
using Orchestrator.Api.Networks;
using Orchestrator.Api.Nodes;
using Orchestrator.Api.Placements;
using Orchestrator.Api.Secrets;
using Orchestrator.Api.Services;
using Orchestrator.Api.Swarm;
using Orchestrator.Api.Tasks;
using Orchestrator.Api.Tokens;
using Orchestrator.Api.Volumes;
using Orchestrator.Api.Webhooks;

namespace Orchestrator.Api;

/// <summary>The swarm part of the Docker Engine API.</summary>
public static class ApiApplication
{
    /// <summary>
    /// Puts the whole API into the application; it needs nothing registered but routing, which
    /// <c>WebApplication.CreateSlimBuilder</c> does. Nothing of the request pipeline may come after it.
    /// </summary>
    public static void Map(WebApplication app, ApiContext context, TimeProvider time)
    {
        var logger = app.Services.GetRequiredService<ILoggerFactory>().CreateLogger("Orchestrator.Api");
        var bodies = new RequestBodyLimiter();
        app.Lifetime.ApplicationStopped.Register(bodies.Dispose);
        app.Use(next => new RequestGate(next, context, bodies, logger).InvokeAsync);
        app.UseRouting(); // here, not first: the gate takes the version off the path
        app.Use(next => new FreshnessGate(next, context).InvokeAsync); // and here: it looks at the endpoint
        var always = app.MapGroup("").AnswersAlways();
        new SystemEndpoints(context, time).Map(always);
        EngineEndpoints.Map(always);
        new MetricsEndpoint(context).Map(always);
        new ImageEndpoints(context).Map(always);
        new LogLevelEndpoint(context).Map(always);
        always.Map("/{**path}", NotFoundAsync);
        new SwarmEndpoints(context).Map(app);
        new RecoveryEndpoints(context).Map(app);
        new RebalanceEndpoints(context).Map(app);
        new NodeEndpoints(context).Map(app);
        new ServiceEndpoints(context).Map(app);
        new TaskEndpoints(context).Map(app);
        new NetworkEndpoints(context).Map(app);
        new TaskFileEndpoints(context, FileKind.Secret).Map(app);
        new TaskFileEndpoints(context, FileKind.Config).Map(app);
        new FileVersionEndpoints(context, FileKind.Secret).Map(app);
        new FileVersionEndpoints(context, FileKind.Config).Map(app);
        new VolumeEndpoints(context).Map(app);
        new ExplainEndpoints(context).Map(app);
        new RevisionEndpoints(context).Map(app);
        new LogEndpoints(context).Map(app);
        new UsageEndpoint(context).Map(app);
        new EventEndpoints(context).Map(app);
        new WatchEndpoint(context).Map(app);
        new WebUiTokenEndpoints(context).Map(app);
        new EventWebhookEndpoints(context).Map(app);
        new DeployWebhookEndpoints(context).Map(app);
    }

    /// <summary>Puts <c>/metrics</c> and nothing else into the application.</summary>
    public static void MapMetrics(WebApplication app, ApiContext context) => new MetricsEndpoint(context).Map(app);

    /// <summary>Puts the calls of services' hooks and nothing else into the application.</summary>
    public static void MapHooks(WebApplication app, ApiContext context, ILogger logger) =>
        app.Run(new DeployWebhookHandler(context, logger).AnswerAsync);

    /// <summary>For a wrong method too, as Docker does.</summary>
    private static Task NotFoundAsync(HttpContext http) => throw ApiException.Missing("page not found");
}
