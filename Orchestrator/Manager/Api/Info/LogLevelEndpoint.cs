using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Info;

/// <summary>Reads and sets this daemon's log level. A change lasts until the daemon exits.</summary>
internal sealed class LogLevelEndpoint(ApiContext context)
{
    private const string Path = "/swarmnet/v1/log-level";

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet(Path, GetAsync).Requires(Verb.Read, "log-level");
        routes.MapPost(Path, SetAsync).Requires(Verb.Update, "log-level");
    }

    private Task GetAsync(HttpContext http) => Respond.JsonAsync(
        http, new LogLevelDto { Level = context.LogLevels.ToString() }, WireJson.Default.LogLevelDto);

    private async Task SetAsync(HttpContext http)
    {
        var requested = await RequestBody.ReadAsync(http, WireJson.Default.LogLevelDto);
        try
        {
            context.LogLevels.Set(requested.Level);
        }
        catch (FormatException e)
        {
            throw ApiException.Bad($"Level: {e.Message}");
        }
        await GetAsync(http);
    }
}
