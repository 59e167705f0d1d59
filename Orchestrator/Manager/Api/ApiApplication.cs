using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orchestrator.Core.Access;
using Orchestrator.Core.Logging;
using Orchestrator.Manager.Api.Access;
using Orchestrator.Manager.Api.Audit;
using Orchestrator.Manager.Api.Backups;
using Orchestrator.Manager.Api.Certificates;
using Orchestrator.Manager.Api.Clustering;
using Orchestrator.Manager.Api.Containers;
using Orchestrator.Manager.Api.Deployments;
using Orchestrator.Manager.Api.Deployments.Planning;
using Orchestrator.Manager.Api.Doctor;
using Orchestrator.Manager.Api.DryRuns;
using Orchestrator.Manager.Api.Engines;
using Orchestrator.Manager.Api.Events;
using Orchestrator.Manager.Api.Gateway;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Api.Images;
using Orchestrator.Manager.Api.Info;
using Orchestrator.Manager.Api.Logs;
using Orchestrator.Manager.Api.Metrics;
using Orchestrator.Manager.Api.Networks;
using Orchestrator.Manager.Api.Nodes;
using Orchestrator.Manager.Api.Oidc;
using Orchestrator.Manager.Api.Plugins;
using Orchestrator.Manager.Api.Quotas;
using Orchestrator.Manager.Api.Recovery;
using Orchestrator.Manager.Api.Scheduling;
using Orchestrator.Manager.Api.Secrets;
using Orchestrator.Manager.Api.ServiceAccounts;
using Orchestrator.Manager.Api.ServiceNames;
using Orchestrator.Manager.Api.Services;
using Orchestrator.Manager.Api.Stacks;
using Orchestrator.Manager.Api.TaskAccess;
using Orchestrator.Manager.Api.Tasks;
using Orchestrator.Manager.Api.Traffic;
using Orchestrator.Manager.Api.Usage;
using Orchestrator.Manager.Api.Volumes;
using Orchestrator.Manager.Api.Volumes.Paths;
using Orchestrator.Manager.Api.WebUi;
using Orchestrator.Manager.Api.Webhooks;

namespace Orchestrator.Manager.Api;

/// <summary>The Docker Engine API, and swarmnet's own routes.</summary>
public static class ApiApplication
{
    /// <summary>Builds the API listener, on local sockets or over TLS. Only the authenticator differs.</summary>
    public static void Map(WebApplication app, ApiContext context, TimeProvider time)
    {
        app.Use(next => new AuditRecorder(next, context).InvokeAsync);
        app.Use(InspectSocket.ReportRefusalsAsync);
        app.Use(NamespacePrefix.RemoveAsync);
        app.Use(DryRunRequests.RemovePrefixAsync);
        UseRequestMiddleware(app, context); // before routing: it removes the API version from the path
        app.UseAccessControl();
        app.Use(next => new CredentialMonitor(next, context).InvokeAsync);
        app.Use(ReadOnlySocket.FilterAsync);
        UseReadBarrier(app, context);
        app.Use((http, next) => DryRunRequests.InvokeAsync(http, next, context));
        MapRoutes(app, context, time);
    }

    public static void UseRequestMiddleware(IApplicationBuilder app, ApiContext context)
    {
        var services = app.ApplicationServices;
        var logger = services.GetRequiredService<ILoggerFactory>().For("Api");
        var bodies = new RequestBodyLimiter();
        services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopped.Register(bodies.Dispose);
        app.Use(next => new RequestMiddleware(next, context, bodies, logger).InvokeAsync);
    }

    /// <summary>Belongs after access control, so that a denied request costs the leader nothing.</summary>
    public static void UseReadBarrier(IApplicationBuilder app, ApiContext context) =>
        app.Use(next => new ReadBarrierMiddleware(next, context).InvokeAsync);

    public static void MapRoutes(IEndpointRouteBuilder app, ApiContext context, TimeProvider time)
    {
        var always = app.MapGroup("").SkipsReadBarrier();
        new SystemEndpoints(context, time).Map(always);
        new ContainerEndpoints(context).Map(always);
        new EngineImageEndpoints(context).Map(always);
        new EngineVolumeEndpoints(context).Map(always);
        new EngineHostEndpoints(context).Map(always);
        new MetricsEndpoint(context).Map(always);
        new ImageEndpoints(context).Map(always);
        new LogLevelEndpoint(context).Map(always);
        always.Map("/{**path}", NotFoundAsync).Requires(Verb.Read, "api");
        new SwarmEndpoints(context).Map(app);
        new DoctorEndpoints(context).Map(app);
        new RecoveryEndpoints(context).Map(app);
        new RebalanceEndpoints(context).Map(app);
        new NodeEndpoints(context).Map(app);
        new ServiceEndpoints(context).Map(app);
        new RemovalCheckEndpoint(context).Map(app);
        new DesiredStackEndpoints(context).Map(app);
        new StackStateEndpoints(context).Map(app);
        new TaskEndpoints(context).Map(app);
        new TaskAccessEndpoints(context).Map(app);
        new ClusterImageEndpoints(context).Map(app);
        new ImageEndpoints(context).MapConsistent(app);
        new NetworkEndpoints(context).Map(app);
        new ServiceNameEndpoints(context).Map(app);
        new SecretOrConfigEndpoints(context, FileKind.Secret).Map(app);
        new SecretOrConfigEndpoints(context, FileKind.Config).Map(app);
        new FileVersionEndpoints(context, FileKind.Secret).Map(app);
        new FileVersionEndpoints(context, FileKind.Config).Map(app);
        new VolumeEndpoints(context).Map(app);
        new PathEndpoints(context).Map(app);
        new BackupEndpoints(context).Map(app);
        new RouteEndpoints(context).Map(app);
        new PendingNodesEndpoint(context).Map(app);
        new ExplainEndpoints(context).Map(app);
        new RevisionEndpoints(context).Map(app);
        new StackEndpoints(context).Map(app);
        new LogEndpoints(context).Map(app);
        new UsageEndpoint(context).Map(app);
        new UsageHistoryEndpoints(context).Map(app);
        new TrafficEndpoints(context).Map(app);
        new EventEndpoints(context).Map(app);
        new WatchEndpoint(context).Map(app);
        new WebUiTokenEndpoints(context).Map(app);
        new EventWebhookEndpoints(context).Map(app);
        new DeployWebhookEndpoints(context).Map(app);
        new PluginEndpoints(context).Map(app);
        new IdentityEndpoint(context).Map(app);
        new AuditEndpoint(context).Map(app);
        new UserEndpoints(context).Map(app);
        new RoleEndpoints(context).Map(app);
        new ServiceAccountEndpoints(context).Map(app);
        new CertificateEndpoints(context).Map(app);
        new IdentityProviderEndpoints(context).Map(app);
        new SignInEndpoints(context).Map(app);
        new NamespaceEndpoints(context).Map(app);
        new AccessSettingsEndpoints(context).Map(app);
    }

    /// <summary>Builds the metrics listener, which authenticates with <see cref="MetricsAuthenticator"/>.</summary>
    public static void MapMetrics(WebApplication app, ApiContext context)
    {
        app.UseAccessControl();
        new MetricsEndpoint(context).Map(app);
    }

    /// <summary>Builds the webhook listener, which authenticates with <see cref="WebhookAuthenticator"/>.</summary>
    public static void MapWebhooks(WebApplication app, ApiContext context, ILogger logger)
    {
        var handler = new DeployWebhookHandler(context, logger);
        app.Use(next => new AuditRecorder(next, context, servesWebhooks: true).InvokeAsync);
        app.Use(next => http => handler.HandleErrorsAsync(http, next));
        app.UseAccessControl();
        handler.Map(app);
    }

    /// <summary>Also the response to a wrong method, as in Docker.</summary>
    public static Task NotFoundAsync(HttpContext http) => throw ApiException.Missing("page not found");
}
