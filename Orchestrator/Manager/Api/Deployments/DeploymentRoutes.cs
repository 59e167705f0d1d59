using System.Collections.Frozen;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Backups;
using Orchestrator.Manager.Api.Networks;
using Orchestrator.Manager.Api.Quotas;
using Orchestrator.Manager.Api.Scheduling;
using Orchestrator.Manager.Api.Secrets;
using Orchestrator.Manager.Api.ServiceNames;
using Orchestrator.Manager.Api.Services;
using Orchestrator.Manager.Api.Volumes.Paths;

namespace Orchestrator.Manager.Api.Deployments;

/// <summary>The routes that a deployment can use, with their real handlers and permissions. Under
/// <see cref="ManagerContext.IsDryRun"/>, the handlers must have no effect outside the store.</summary>
internal sealed class DeploymentRoutes : IEndpointRouteBuilder
{
    public const string CreateService = "create service";
    public const string UpdateService = "update service";
    public const string CompareService = "compare service";
    public const string PlaceService = "place service";
    public const string CreateNetwork = "create network";
    public const string BindPaths = "bind paths";
    public const string SetBackupPolicy = "update backup-policy";

    internal static readonly FrozenDictionary<string, string> Actions = new Dictionary<string, string>
    {
        ["create namespace"] = "POST /swarmnet/v1/namespaces",
        ["update namespace"] = "POST /swarmnet/v1/namespaces/{name}/update",
        [CreateNetwork] = "POST /networks/create",
        ["create secret"] = "POST /secrets/create",
        ["update secret"] = "POST /secrets/{id}/update",
        ["rotate secret"] = "POST /secrets/{id}/versions",
        ["remove secret"] = "DELETE /secrets/{id}",
        ["create config"] = "POST /configs/create",
        ["update config"] = "POST /configs/{id}/update",
        ["rotate config"] = "POST /configs/{id}/versions",
        ["remove config"] = "DELETE /configs/{id}",
        ["create service-name"] = "POST /swarmnet/v1/service-names",
        ["update service-name"] = "POST /swarmnet/v1/service-names/{id}/update",
        ["remove service-name"] = "DELETE /swarmnet/v1/service-names/{id}",
        [SetBackupPolicy] = "POST /swarmnet/v1/volume-backups/{name}",
        ["remove backup-policy"] = "DELETE /swarmnet/v1/volume-backups/{name}",
        [BindPaths] = "POST /swarmnet/v1/paths/bind",
        ["record paths"] = "POST /swarmnet/v1/stacks/{id}/paths",
        [CreateService] = "POST /services/create",
        [UpdateService] = "POST /services/{id}/update",
        ["remove service"] = "DELETE /services/{id}",
        [CompareService] = "POST /swarmnet/v1/services/{id}/changes",
        [PlaceService] = "POST /swarmnet/v1/explain/services",
    }.ToFrozenDictionary();

    private readonly IEndpointRouteBuilder _application;
    private readonly Dictionary<string, RouteEndpoint> _endpoints;

    public DeploymentRoutes(IEndpointRouteBuilder application, ApiContext context)
    {
        _application = application;
        new NamespaceEndpoints(context).Map(this);
        new NetworkEndpoints(context).Map(this);
        foreach (var kind in (FileKind[])[FileKind.Secret, FileKind.Config])
        {
            new SecretOrConfigEndpoints(context, kind).Map(this);
            new FileVersionEndpoints(context, kind).Map(this);
        }
        new ServiceNameEndpoints(context).Map(this);
        new BackupEndpoints(context).Map(this);
        new PathEndpoints(context).Map(this);
        new ServiceEndpoints(context).Map(this);
        new RevisionEndpoints(context).Map(this);
        new ExplainEndpoints(context).Map(this);
        var mapped = DataSources.SelectMany(source => source.Endpoints).Cast<RouteEndpoint>()
            .ToDictionary(endpoint => $"{MethodOf(endpoint)} {endpoint.RoutePattern.RawText}");
        _endpoints = Actions.ToDictionary(action => action.Key, action => mapped[action.Value]);
    }

    public IServiceProvider ServiceProvider => _application.ServiceProvider;

    public ICollection<EndpointDataSource> DataSources { get; } = [];

    public static string MethodOf(RouteEndpoint endpoint) =>
        endpoint.Metadata.GetRequiredMetadata<IHttpMethodMetadata>().HttpMethods[0];

    public RouteEndpoint Find(string action) => _endpoints.GetValueOrDefault(action) ?? throw ApiException.Bad(
        $"Action must be one of: {string.Join(", ", Actions.Keys.Order(StringComparer.Ordinal))}");

    /// <returns>null if the caller may use the action's route, or if the action is unknown</returns>
    public ApiException? DenialOf(Caller caller, string action)
    {
        var permission = _endpoints.GetValueOrDefault(action)?.Metadata.GetRequiredMetadata<Permission>();
        return permission is null || caller.Has(permission)
            ? null
            : ApiException.Forbidden(caller.DenialMessage(permission));
    }

    public IApplicationBuilder CreateApplicationBuilder() => _application.CreateApplicationBuilder();
}
