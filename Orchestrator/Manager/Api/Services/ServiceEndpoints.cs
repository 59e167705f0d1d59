using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Contracts;
using Orchestrator.Control.Store;
using Orchestrator.Core.Access;
using Orchestrator.Core.Images;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Autoscaling;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Gateway;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Api.Images;
using Orchestrator.Manager.Api.Plugins.Reviews;
using Orchestrator.Manager.Api.Services.Specs;
using Orchestrator.Manager.Api.Volumes;
using Orchestrator.Manager.Api.Volumes.Paths;

namespace Orchestrator.Manager.Api.Services;

internal sealed class ServiceEndpoints(ApiContext context)
{
    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet("/services", ListAsync).Requires(Verb.Read, "service");
        routes.MapPost("/services/create", CreateAsync).Requires(Verb.Create, "service");
        routes.MapGet("/services/{id}", InspectAsync).Requires(Verb.Read, "service");
        routes.MapPost("/services/{id}/update", UpdateAsync).Requires(Verb.Update, "service");
        routes.MapDelete("/services/{id}", RemoveAsync).Requires(Verb.Delete, "service");
    }

    private Task ListAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var (state, now) = (manager.State, manager.Time.GetUtcNow());
        var withStatus = http.Flag("status");
        var defaults = http.Flag("insertDefaults");
        List<ServiceDto> list = [];
        foreach (var service in ServiceList.Find(state, http))
        {
            var dto = ServiceMapper.ToDto(state, service, defaults, now);
            dto.ServiceStatus = withStatus ? ServiceMapper.Status(state, service) : null;
            list.Add(dto);
        }
        return Respond.JsonAsync<IReadOnlyList<ServiceDto>>(http, list, WireJson.Default.IReadOnlyListServiceDto);
    }

    private Task InspectAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var (state, now) = (manager.State, manager.Time.GetUtcNow());
        var service = Lookups.Service(state, http.RouteText("id"));
        var dto = ServiceMapper.ToDto(state, service, http.Flag("insertDefaults"), now);
        return Respond.JsonAsync(http, dto, WireJson.Default.ServiceDto);
    }

    private async Task CreateAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var spec = ServiceSpecMapper.FromDto(await RequestBody.ReadAsync(http, WireJson.Default.ServiceSpecDto));
        var before = manager.State;
        var references = new StackReferences(manager, stored: null);
        spec = references.Resolve(spec); // within a stack, a reference to NAME may mean STACK_NAME
        var (id, writeWarnings) = await ServiceWrites.CreateAsync(
            manager, spec, RegistryHeader.Text(http) ?? "", http.RequestAborted);
        var imageWarnings = await ImageVolumeWarnings.FindAsync(context, http, id, previous: null);
        var bindMountWarnings = UnpinnedPaths.WarningsAfterWrite(manager.State, id, http.Request.Headers.UserAgent);
        string[] warnings = [.. writeWarnings, .. references.Warnings, .. imageWarnings, .. bindMountWarnings];
        var allWarnings = PluginAdmission.Join(SpecWarnings.Of(spec, before), warnings); // null if there are none
        var dto = new ServiceCreateResponseDto { Id = id.Value, Warnings = allWarnings };
        await Respond.JsonAsync(http, StatusCodes.Status201Created, dto, WireJson.Default.ServiceCreateResponseDto);
    }

    private async Task UpdateAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var target = new ServiceVersion(http.RouteText("id"), http.ObjectVersion("service"));
        RequireKnown(http.Argument("registryAuthFrom"), "registryAuthFrom", "spec", "previous-spec");
        RequireKnown(http.Argument("rollback"), "rollback", "previous", "none");
        var body = await RequestBody.ReadAsync(http, WireJson.Default.ServiceSpecDto);
        var before = manager.State;
        var stored = Lookups.Service(before, target.Name);
        var warnings = http.Argument("rollback") == "previous"
            ? PluginAdmission.Join(
                null, await ServiceWrites.RollBackAsync(manager, target, number: null, http.RequestAborted))
            : await UpdateSpecAsync(http, manager, target, body, before, stored);
        await Respond.JsonAsync(
            http, new ServiceUpdateResponseDto { Warnings = warnings }, WireJson.Default.ServiceUpdateResponseDto);
    }

    /// <returns>the warnings; null if there are none</returns>
    private async Task<IReadOnlyList<string>?> UpdateSpecAsync(
        HttpContext http, ManagerContext manager, ServiceVersion target, ServiceSpecDto body, StateSnapshot before,
        Service stored)
    {
        var omitsPod = body.TaskTemplate?.Pod is null;
        OmittedFields.Restore(body, stored.Spec); // Docker's clients omit the fields that they do not know
        AutoscaleRequests.KeepReplicaCount(body, before, stored);
        var references = new StackReferences(manager, stored.Spec);
        var spec = references.Resolve(ServiceSpecMapper.FromDto(body));
        var isDeployment = http.Flag("deploy"); // a deployment resumes a paused rollout, and never promotes a canary
        var warnings = new List<string>(await ServiceWrites.UpdateAsync(
            manager, target, spec, RegistryAuth(http, omitsPod), http.RequestAborted, isDeployment));
        warnings.AddRange(RunningPodWarnings.Of(manager.State, stored));
        warnings.AddRange(references.Warnings);
        if (isDeployment || UserAgents.IsDocker(manager.UserAgent)) // a whole new spec may affect maintenance pages
            warnings.AddRange(MaintenanceWarnings.Of(stored, manager.State.Service(stored.Id)));
        else
            warnings.AddRange(MigrationWarnings.Of(spec, before));
        warnings.AddRange(await ImageVolumeWarnings.FindAsync(context, http, stored.Id, stored.Spec));
        warnings.AddRange(UnpinnedPaths.WarningsAfterWrite(manager.State, stored.Id, http.Request.Headers.UserAgent));
        return PluginAdmission.Join(SpecWarnings.Of(spec with { Name = stored.Spec.Name }, before), warnings);
    }

    private async Task RemoveAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var target = http.RouteText("id");
        // Removal by full ID is taken for "stack rm", and skips the check for dependents in the same stack. A client
        // that removes only this service sets "single" to get that check.
        if (http.Flag("single"))
            target = Lookups.Service(manager.State, target).Spec.Name;
        Respond.Warn(http, await ServiceWrites.RemoveAsync(manager, target, http.RequestAborted));
        await Respond.EmptyAsync(http);
    }

    /// <summary>Selects the request's registry credentials, or the stored ones if it has no header.</summary>
    private static Func<Service, string> RegistryAuth(HttpContext http, bool omitsPod)
    {
        var header = RegistryHeader.Text(http);
        if (header is "" && omitsPod) // the omitted sidecars and init containers keep their credentials
            return service => RegistryCredentials.HeaderForAny(
                service.Spec.Template.PodContainers().Select(one => one.Container.Image), service.RegistryAuth);
        if (header is not null)
            return _ => header;
        return http.Argument("registryAuthFrom") == "previous-spec"
            ? service => service.PreviousRegistryAuth
            : service => service.RegistryAuth;
    }

    private static void RequireKnown(string value, string name, params ReadOnlySpan<string> known)
    {
        if (value.Length > 0 && !known.Contains(value))
            throw ApiException.Bad($"unrecognized {name} parameter: '{value}'");
    }
}
