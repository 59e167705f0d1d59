using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Api.Contracts;
using Orchestrator.Api.Http;
using Orchestrator.Security.Access;

namespace Orchestrator.Api.Info;

/// <summary>
/// The parts of Docker's API that are not here, answered so that clients go on: lists are empty, and objects are not
/// found (<c>docker inspect</c> asks for every kind in turn).
/// </summary>
internal static class EngineEndpoints
{
    public static void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet("/containers/json", EmptyListAsync).Requires(Verb.Read, "engine");
        routes.MapGet("/images/json", EmptyListAsync).Requires(Verb.Read, "engine");
        routes.MapGet("/volumes", http => Respond.JsonAsync(http, new VolumeListDto(), WireJson.Default.VolumeListDto))
            .Requires(Verb.Read, "engine");
        routes.MapGet("/containers/{id}/json", http => throw Missing(http, "No such container"))
            .Requires(Verb.Read, "engine");
        routes.MapGet("/images/{**id}", http => throw ApiException.Missing($"No such image: {ImageName(http)}"))
            .Requires(Verb.Read, "engine");
        routes.MapGet("/volumes/{id}", http => throw Missing(http, "No such volume")).Requires(Verb.Read, "engine");
        routes.MapGet("/plugins", EmptyListAsync).Requires(Verb.Read, "engine");
        routes.MapGet("/plugins/{**id}", http => throw Missing(http, "No such plugin")).Requires(Verb.Read, "engine");
    }

    private static Task EmptyListAsync(HttpContext http) =>
        Respond.JsonAsync(http, (IReadOnlyList<EmptyDto>)[], WireJson.Default.IReadOnlyListEmptyDto);

    private static string ImageName(HttpContext http)
    {
        var name = http.RouteText("id");
        return name.EndsWith("/json", StringComparison.Ordinal) ? name[..^"/json".Length] : name;
    }

    private static ApiException Missing(HttpContext http, string text)
    {
        var id = http.RouteText("id");
        return ApiException.Missing($"{text}: {(id.EndsWith("/json", StringComparison.Ordinal) ? id[..^5] : id)}");
    }
}
