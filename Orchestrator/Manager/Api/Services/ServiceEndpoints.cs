using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Core.Access;
using Orchestrator.Core.Images;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Autoscaling;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Gateway;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Api.Images;
using Orchestrator.Manager.Api.Services.Specs;
using Orchestrator.Manager.Api.Stacks;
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
        foreach (var service in Filter(state, http))
        {
            var filled = defaults ? DefaultsMapper.FilledSpecOf(state, service, manager.UserAgent) : null;
            var dto = ServiceMapper.ToDto(state, service, now, filled);
            dto.ServiceStatus = withStatus ? ServiceMapper.Status(state, service) : null;
            dto.Rollout = http.Flag("rollout") ? DeploymentMapper.RolloutOf(state, service, now) : null;
            list.Add(dto);
        }
        return Respond.JsonAsync<IReadOnlyList<ServiceDto>>(http, list, WireJson.Default.IReadOnlyListServiceDto);
    }

    private static IEnumerable<Service> Filter(StateSnapshot state, HttpContext http)
    {
        var filters = ListFilters.Of(http, "id", "name", "label", "mode", "runtime");
        return state.Services.Values.Where(service =>
            filters.AnyPrefix("id", service.Id.Value)
            && filters.AnyPrefix("name", service.Spec.Name)
            && filters.Labels("label", service.Spec.Labels)
            && filters.Any("mode", mode => mode == ModeName(service.Spec.Mode.Kind))
            && filters.Any("runtime", runtime => runtime == "container"));
    }

    private static string ModeName(ModeKind kind) => kind switch
    {
        ModeKind.Replicated => ModeNames.Replicated,
        ModeKind.Global => ModeNames.Global,
        ModeKind.ReplicatedJob => ModeNames.ReplicatedJob,
        ModeKind.GlobalJob => ModeNames.GlobalJob,
    };

    private Task InspectAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var (state, now) = (manager.State, manager.Time.GetUtcNow());
        var service = Lookups.Service(state, http.RouteText("id"));
        var withDefaults = http.Flag("insertDefaults");
        var filled = withDefaults ? DefaultsMapper.FilledSpecOf(state, service, manager.UserAgent) : null;
        var dto = ServiceMapper.ToDto(state, service, now, filled);
        dto.Defaults = withDefaults ? DefaultsMapper.Of(state, service) : null;
        dto.Rollout = http.Flag("rollout") ? DeploymentMapper.RolloutOf(state, service, now) : null;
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
        var mountWarnings = await MountWarningsAsync(http, manager, id, previous: null);
        var warnings = Wire.OrNull(
            [.. SpecWarnings.Of(spec, before) ?? [], .. writeWarnings, .. references.Warnings, .. mountWarnings]);
        var dto = new ServiceCreateResponseDto { Id = id.Value, Warnings = warnings };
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
            ? await ServiceWrites.RollBackAsync(manager, target, number: null, http.RequestAborted)
            : await UpdateSpecAsync(http, manager, target, body, before, stored);
        var dto = new ServiceUpdateResponseDto { Warnings = Wire.OrNull([.. warnings]) };
        await Respond.JsonAsync(http, dto, WireJson.Default.ServiceUpdateResponseDto);
    }

    /// <returns>the warnings</returns>
    private async Task<IReadOnlyList<string>> UpdateSpecAsync(
        HttpContext http, ManagerContext manager, ServiceVersion target, ServiceSpecDto body, StateSnapshot before,
        Service stored)
    {
        var omitsPod = body.TaskTemplate?.Pod is null;
        OmittedFields.Restore(body, stored.Spec); // Docker's clients omit the fields that they do not know
        AutoscaleRequests.KeepReplicaCount(body, before, stored);
        var references = new StackReferences(manager, stored.Spec);
        var spec = references.Resolve(ServiceSpecMapper.FromDto(body));
        var isDeployment = http.Flag("deploy"); // a deployment resumes a paused rollout, and never promotes a canary
        var writeWarnings = await ServiceWrites.UpdateAsync(
            manager, target, spec, RegistryAuth(http, omitsPod), http.RequestAborted, isDeployment);
        // A deployment replaces the whole spec, which may affect maintenance pages. It also updates the migrations,
        // whereas an update of one service leaves them behind. Docker's client may be running "stack deploy".
        var mayBeDeployment = isDeployment || UserAgents.IsDocker(manager.UserAgent);
        string[] warnings =
        [
            .. writeWarnings,
            .. RunningPodWarnings.Of(manager.State, stored),
            .. references.Warnings,
            .. mayBeDeployment
                ? MaintenanceWarnings.Of(stored, manager.State.Service(stored.Id))
                : MigrationWarnings.Of(spec, before),
            .. await MountWarningsAsync(http, manager, stored.Id, stored.Spec),
        ];
        return [.. SpecWarnings.Of(spec with { Name = stored.Spec.Name }, before) ?? [], .. warnings];
    }

    private async Task<string[]> MountWarningsAsync(
        HttpContext http, ManagerContext manager, ServiceId id, ServiceSpec? previous) =>
    [
        .. await ImageVolumeWarnings.FindAsync(context, http, id, previous),
        .. UnpinnedPaths.WarningsAfterWrite(manager.State, id, http.Request.Headers.UserAgent),
        .. PinnedReplicas.WarningsAfterWrite(manager.State, id, previous, manager.UserAgent),
    ];

    private async Task RemoveAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var target = http.RouteText("id");
        // "stack rm" removes services by full ID, so such a request skips the check for dependents in the same stack.
        // A client that removes only this service sets "single". Removing it by name then enables that check.
        if (http.Flag("single"))
            target = Lookups.Service(manager.State, target).Spec.Name;
        Respond.Warn(http, await ServiceWrites.RemoveAsync(manager, target, http.RequestAborted));
        await Respond.EmptyAsync(http);
    }

    /// <summary>Selects the request's registry credentials, or the stored ones if it has no header. An empty header
    /// removes the credentials.</summary>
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
