using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Control.Access;
using Orchestrator.Control.Stacks;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Api.Secrets;
using Orchestrator.Manager.Api.ServiceNames;
using Orchestrator.Manager.Api.Services;
using Orchestrator.Manager.Api.Volumes;
using Orchestrator.Manager.Api.Volumes.Paths;

namespace Orchestrator.Manager.Api.Deployments.Planning;

/// <summary>Serves, from one snapshot, what a client must know before it can write a desired stack.</summary>
internal sealed class StackStateEndpoints(ApiContext context)
{
    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet("/swarmnet/v1/stacks/{id}/project", ShowProjectAsync).Requires(Verb.Read, "service");
        // The caller may have a role only in the namespaces that the query names.
        routes.MapGet("/swarmnet/v1/manifest-state", ShowManifestStateAsync).Requires(Verb.Read, "namespace");
    }

    private Task ShowProjectAsync(HttpContext http)
    {
        var (manager, stack) = (context.RequireManager(http), http.RouteText("id"));
        var (state, caller) = (manager.State, manager.Caller);
        var objects = new StackObjects(state, stack);
        var project = new ProjectStateDto
        {
            Index = state.Index,
            Services =
            [
                .. objects.Services.Select(one => ServiceMapper.ToDto(state, one, caller, manager.Time.GetUtcNow())),
            ],
            Secrets =
                caller.Has(new(Verb.Read, "secret")) ? FilesOf(state.Secrets.Values.Where(objects.Owns), caller) : [],
            Paths = new PathEndpoints(context).List(state, stack),
            Volumes = caller.Has(new(Verb.Read, "volume"))
                ? [.. new VolumeView(state).Describe(state.ManagedVolumes).Select(volume => volume.Name)]
                : null,
            MayBind = caller.Has(new(Verb.Use, HostPermissions.Mount)),
            Drained = Lookups.Node(state, $"{context.Node.Status.NodeId}").Spec.Availability == Availability.Drain,
        };
        return Respond.JsonAsync(http, project, DeploymentJson.Wire.ProjectStateDto);
    }

    private Task ShowManifestStateAsync(HttpContext http)
    {
        // The request's own namespace may not exist yet.
        var manager = (context.Manager ?? throw NodeRoleErrors.NotManager(context.Node.Status)).For(http);
        var (all, current) = (manager.Store.Current, manager.Caller.Namespace);
        var names = http.Request.Query["namespace"].Select(name => string.IsNullOrEmpty(name) ? current : name)
            .Distinct()
            .Where(name => name == Namespaces.Default || all.All(StoredKinds.Namespaces).ContainsKey(name));
        var gateway = GatewayPorts.PlacementOf(all);
        var result = new ManifestStateDto
        {
            Index = all.Index,
            Namespace = current,
            Namespaces = [.. names.Where(manager.Caller.HasRoleIn).Select(ObjectsIn)],
        };
        if (result.Namespaces.Any(ns => ns.Name != current))
            ErrorOutputFilter.RequireAllNamespaces(http);
        if (result.Namespaces.Count > 0 || manager.Caller.Has(new(Verb.Read, "service")))
            result.Gateway = new() { HttpPort = gateway.HttpPort, HttpsPort = gateway.HttpsPort };
        return Respond.JsonAsync(http, result, DeploymentJson.Wire.ManifestStateDto);

        NamespaceObjectsDto ObjectsIn(string name)
        {
            var (caller, state) = (manager.Caller.In(name), all.In(Namespaces.ToStored(name)));
            foreach (var kind in (string[])["service", "service-name", "secret", "config"])
                (manager with { Caller = caller }).Require(new(Verb.Read, kind), "manifests can refer to such objects");
            return new()
            {
                Name = name,
                Services =
                [
                    .. state.Services.Values.Select(one =>
                        ServiceMapper.ToDto(state, one, caller, manager.Time.GetUtcNow())),
                ],
                ServiceNames =
                [
                    .. state.All(StoredKinds.ServiceNames).Values.Select(one => ServiceNameMapper.ToDto(state, one)),
                ],
                Secrets = FilesOf(state.Secrets.Values, caller),
                Configs = FilesOf(state.Configs.Values, caller),
            };
        }
    }

    private static List<TaskFileDto> FilesOf(IEnumerable<SecretOrConfig> files, Caller caller) =>
        [.. files.Where(file => !file.IsReplaced).Select(file => SecretOrConfigMapper.ToDto(file, caller))];
}
