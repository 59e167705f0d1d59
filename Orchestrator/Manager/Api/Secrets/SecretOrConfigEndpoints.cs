using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.DryRuns;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Secrets;

internal sealed class SecretOrConfigEndpoints(ApiContext context, FileKind kind)
{
    public void Map(IEndpointRouteBuilder routes)
    {
        var path = $"/{kind.Name}s";
        routes.MapGet(path, ListAsync).Requires(Verb.Read, kind.Name);
        routes.MapPost($"{path}/create", CreateAsync).Requires(Verb.Create, kind.Name).AllowsDryRun();
        routes.MapGet($"{path}/{{id}}", InspectAsync).Requires(Verb.Read, kind.Name);
        routes.MapPost($"{path}/{{id}}/update", UpdateAsync).Requires(Verb.Update, kind.Name);
        routes.MapDelete($"{path}/{{id}}", RemoveAsync).Requires(Verb.Delete, kind.Name).AllowsDryRun();
        if (kind == FileKind.Secret)
            routes.MapGet("/swarmnet/v1/secret-drivers", ListDriversAsync).Requires(Verb.Read, kind.Name);
    }

    private Task ListDriversAsync(HttpContext http)
    {
        var plugins = context.RequireManager(http).State.PluginsFor(ExtensionPoints.Secrets);
        return Respond.JsonAsync(
            http, new SecretDriversDto { Drivers = [.. plugins.Select(plugin => plugin.Name)] },
            ExtensionJson.Wire.SecretDriversDto);
    }

    /// <summary>Lists only the current version of each name.</summary>
    private Task ListAsync(HttpContext http)
    {
        var state = context.RequireManager(http).State;
        var filters = ListFilters.Of(http, "id", "name", "names", "label");
        var files = kind.All(state)
            .Where(file => !file.IsReplaced && IsNamed(file, filters) && filters.Labels("label", file.Labels))
            .Select(file => SecretOrConfigMapper.ToDto(file, Caller.Of(http)));
        return Respond.JsonAsync(http, [.. files], WireJson.Default.IReadOnlyListTaskFileDto);
    }

    /// <summary>Unlike for other objects, the id and name filters are combined with OR.</summary>
    private static bool IsNamed(SecretOrConfig file, ListFilters filters) =>
        filters["id"].Count + filters["name"].Count + filters["names"].Count == 0
        || filters["id"].Any(id => file.Id.Value.StartsWith(id, StringComparison.Ordinal))
        || filters["name"].Any(name => file.Name.StartsWith(name, StringComparison.Ordinal))
        || filters["names"].Contains(file.Name);

    private Task InspectAsync(HttpContext http)
    {
        var file = kind.Find(context.RequireManager(http).State, http.RouteText("id"));
        return Respond.JsonAsync(http, SecretOrConfigMapper.ToDto(file, Caller.Of(http)), WireJson.Default.TaskFileDto);
    }

    private async Task CreateAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var sent = await RequestBody.ReadAsync(http, WireJson.Default.TaskFileSpecDto);
        var id = await SecretOrConfigWrites.CreateAsync(manager, kind, sent, http.RequestAborted);
        await Respond.JsonAsync(
            http, StatusCodes.Status201Created, new TaskFileCreateResponseDto { Id = id.Value },
            WireJson.Default.TaskFileCreateResponseDto);
    }

    private async Task UpdateAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var (name, version) = (http.RouteText("id"), http.ObjectVersion(kind.Name));
        var sent = await RequestBody.ReadAsync(http, WireJson.Default.TaskFileSpecDto);
        await SecretOrConfigWrites.UpdateAsync(manager, kind, name, version, sent, http.RequestAborted)
            .ThenEmptyAsync(http);
    }

    private Task RemoveAsync(HttpContext http) => SecretOrConfigWrites
        .RemoveAsync(context.RequireManager(http), kind, http.RouteText("id"), http.Flag("retain"), http.RequestAborted)
        .ThenEmptyAsync(http, StatusCodes.Status204NoContent);
}
