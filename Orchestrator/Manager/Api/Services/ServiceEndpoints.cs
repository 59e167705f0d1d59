using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Core.Access;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.DryRuns;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Api.Images;
using Orchestrator.Manager.Api.Services.Specs;
using Orchestrator.Manager.Api.Stacks;

namespace Orchestrator.Manager.Api.Services;

internal sealed class ServiceEndpoints(ApiContext context)
{
    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet("/services", ListAsync).Requires(Verb.Read, "service");
        routes.MapPost("/services/create", CreateAsync).Requires(Verb.Create, "service");
        routes.MapGet("/services/{id}", InspectAsync).Requires(Verb.Read, "service");
        routes.MapPost("/services/{id}/update", UpdateAsync).Requires(Verb.Update, "service").AllowsDryRun();
        routes.MapDelete("/services/{id}", RemoveAsync).Requires(Verb.Delete, "service").AllowsDryRun();
    }

    private async Task ListAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        if (http.Flag("rollout"))
            manager = await LeaderVerdicts.AdoptForAsync(manager, seen => Filter(seen, http), http.RequestAborted);
        var (state, now) = (manager.State, manager.Time.GetUtcNow());
        var (withStatus, withRollout) = (http.Flag("status"), http.Flag("rollout"));
        var defaults = http.Flag("insertDefaults");
        List<ServiceDto> list = [];
        foreach (var service in Filter(state, http))
        {
            var filled = defaults ? DefaultsMapper.FilledSpecOf(state, service) : null;
            var dto = ServiceMapper.ToDto(state, service, manager.Caller, now, filled);
            dto.ServiceStatus = withStatus ? ServiceMapper.Status(state, service) : null;
            if (withRollout)
                dto.Rollout = DeploymentMapper.RolloutOf(state, service, now, manager.Reports);
            list.Add(dto);
        }
        await Respond.JsonAsync<IReadOnlyList<ServiceDto>>(http, list, ListJson.Services);
    }

    private static IEnumerable<Service> Filter(StateSnapshot state, HttpContext http)
    {
        var filters = ListFilters.Of(http, "id", "name", "label", "mode", "runtime");
        if (!filters.Keys.Any())
            return state.Services.Values;
        return Candidates(state, filters).Where(service =>
            filters.AnyPrefix("id", service.Id.Value)
            && filters.AnyPrefix("name", service.Spec.Name)
            && filters.Labels("label", VariableValues.LabelsShownTo(Caller.Of(http), service.Spec))
            && filters.Any("mode", mode => mode == ModeName(service.Spec.Mode.Kind))
            && filters.Any("runtime", runtime => runtime == "container"));
    }

    /// <summary>Narrows the search with an index. Ordered by ID.</summary>
    private static IEnumerable<Service> Candidates(StateSnapshot state, ListFilters filters)
    {
        const string OfStack = StackLabels.Namespace + "=";
        if (filters["label"].FirstOrDefault(label => label.StartsWith(OfStack, StringComparison.Ordinal)) is { } stack)
            return FeatureIndex.InStack(state, stack[OfStack.Length..]);
        if (filters["id"] is [_, ..] ids)
            return ids.SelectMany(state.Services.StartingWith).Select(entry => entry.Value)
                .DistinctBy(service => service.Id).OrderBy(service => service.Key, StringComparer.Ordinal);
        return filters["name"] is [var prefix]
            ? state.ServicesWithNamePrefix(prefix).OrderBy(service => service.Key, StringComparer.Ordinal)
            : state.Services.Values;
    }

    private static string ModeName(ModeKind kind) => kind switch
    {
        ModeKind.Replicated => ModeNames.Replicated,
        ModeKind.Global => ModeNames.Global,
        ModeKind.ReplicatedJob => ModeNames.ReplicatedJob,
        ModeKind.GlobalJob => ModeNames.GlobalJob,
    };

    private async Task InspectAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        if (http.Flag("rollout"))
            manager = await LeaderVerdicts.AdoptForAsync(
                manager, seen => [Lookups.Service(seen, http.RouteText("id"))], http.RequestAborted);
        var (state, now) = (manager.State, manager.Time.GetUtcNow());
        var service = Lookups.Service(state, http.RouteText("id"));
        var withDefaults = http.Flag("insertDefaults");
        var filled = withDefaults ? DefaultsMapper.FilledSpecOf(state, service) : null;
        var dto = ServiceMapper.ToDto(state, service, manager.Caller, now, filled);
        dto.Defaults = withDefaults ? DefaultsMapper.Of(state, service) : null;
        dto.Rollout = http.Flag("rollout") ? DeploymentMapper.RolloutOf(state, service, now, manager.Reports) : null;
        await Respond.JsonAsync(http, dto, WireJson.Default.ServiceDto);
    }

    private async Task CreateAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var body = await RequestBody.ReadAsync(http, WireJson.Default.ServiceSpecDto);
        await RequestedTags.ResolveAsync(context, manager, http, body, stored: null);
        var dto = await new ServiceOperations(manager).CreateAsync(
            body, RegistryHeader.Text(http), mayFinish: false, http.RequestAborted);
        await Respond.JsonAsync(http, StatusCodes.Status201Created, dto, WireJson.Default.ServiceCreateResponseDto);
    }

    private async Task UpdateAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var target = new ServiceVersion(http.RouteText("id"), http.ObjectVersion("service"));
        var options = ServiceUpdateOptions.Parse(http.Argument, RegistryHeader.Text(http));
        var body = await RequestBody.ReadAsync(http, WireJson.Default.ServiceSpecDto);
        var stored = Lookups.Service(manager.State, target.Name).Spec;
        var api = http.Features.Get<RequestVersion>()?.Minor ?? ApiVersions.Newest;
        NewerFields.Restore(body.TaskTemplate?.ContainerSpec, stored.Template.Container, api);
        await RequestedTags.ResolveAsync(context, manager, http, body, stored);
        var warnings = await new ServiceOperations(manager).UpdateAsync(target, body, options, http.RequestAborted);
        var dto = new ServiceUpdateResponseDto { Warnings = Wire.OrNull([.. warnings]) };
        await Respond.JsonAsync(http, dto, WireJson.Default.ServiceUpdateResponseDto);
    }

    private async Task RemoveAsync(HttpContext http)
    {
        Respond.Warn(http, await ServiceOperations.RemoveAsync(
            context.RequireManager(http), http.RouteText("id"), http.Flag("single"), http.RequestAborted));
        await Respond.EmptyAsync(http);
    }
}
