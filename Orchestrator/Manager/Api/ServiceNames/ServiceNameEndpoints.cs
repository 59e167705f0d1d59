using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Core.Access;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.ServiceNames;

/// <summary>A service name is a DNS name for the tasks of some services, like a Kubernetes Service.</summary>
internal sealed class ServiceNameEndpoints(ApiContext context)
{
    private const string Path = "/swarmnet/v1/service-names";
    private const string Kind = "service-name";

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet(Path, ListAsync).Requires(Verb.Read, Kind);
        routes.MapGet($"{Path}/{{id}}", InspectAsync).Requires(Verb.Read, Kind);
        routes.MapPost(Path, CreateAsync).Requires(Verb.Create, Kind);
        routes.MapPost($"{Path}/{{id}}/update", UpdateAsync).Requires(Verb.Update, Kind);
        routes.MapDelete($"{Path}/{{id}}", RemoveAsync).Requires(Verb.Delete, Kind);
    }

    private Task ListAsync(HttpContext http)
    {
        var state = context.RequireManager(http).State;
        var filters = ListFilters.Of(http, "label", "name", "service");
        var names = state.All(StoredKinds.ServiceNames).Values
            .Where(name => filters.Labels("label", name.Spec.Labels) && filters.AnyPrefix("name", name.Spec.Name)
                && filters.Any("service", service => name.Spec.Services.Select(SlotTargets.ServiceOf)
                    .Contains(service, StringComparer.OrdinalIgnoreCase)))
            .OrderBy(name => name.Spec.Name, StringComparer.Ordinal)
            .Select(name => ServiceNameMapper.ToDto(state, name));
        return Respond.JsonAsync(http, [.. names], ServiceNameJson.Wire.IReadOnlyListServiceNameDto);
    }

    private Task InspectAsync(HttpContext http) =>
        ShowAsync(http, StatusCodes.Status200OK, context.RequireManager(http).State, http.RouteText("id"));

    private async Task CreateAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var request = await RequestBody.ReadAsync(http, ServiceNameJson.Wire.ServiceNameSpecDto);
        var id = await ServiceNameWrites.CreateAsync(manager, request, http.RequestAborted);
        await ShowAsync(http, StatusCodes.Status201Created, manager.State, id);
    }

    private async Task UpdateAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var id = Find(manager.State, http.RouteText("id")).Id;
        var version = http.ObjectVersion("service name");
        var request = await RequestBody.ReadAsync(http, ServiceNameJson.Wire.ServiceNameSpecDto);
        Respond.Warn(http, await ServiceNameWrites.UpdateAsync(manager, id, version, request, http.RequestAborted));
        await ShowAsync(http, StatusCodes.Status200OK, manager.State, id);
    }

    private async Task RemoveAsync(HttpContext http)
    {
        Respond.Warn(http, await ServiceNameWrites.RemoveAsync(
            context.RequireManager(http), http.RouteText("id"), http.RequestAborted));
        await Respond.EmptyAsync(http, StatusCodes.Status204NoContent);
    }

    private static Task ShowAsync(HttpContext http, int status, StateSnapshot state, string text) => Respond.JsonAsync(
        http, status, ServiceNameMapper.ToDto(state, Find(state, text)), ServiceNameJson.Wire.ServiceNameDto);

    private static ServiceNameRecord Find(StateSnapshot state, string text) =>
        Lookups.Find(state, StoredKinds.ServiceNames, text);
}
