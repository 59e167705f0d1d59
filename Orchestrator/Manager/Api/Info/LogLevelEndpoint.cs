using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Contracts;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Info;

/// <summary>How much this daemon writes to its log, until it ends.</summary>
internal sealed class LogLevelEndpoint(ApiContext context)
{
    private const string Path = "/swarmnet/v1/log-level";

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet(Path, TellAsync).Requires(Verb.Read, "log-level");
        routes.MapPost(Path, SetAsync).Requires(Verb.Update, "log-level");
    }

    private Task TellAsync(HttpContext http) => Respond.JsonAsync(
        http, new LogLevelDto { Level = context.LogLevels.ToString() }, WireJson.Default.LogLevelDto);

    private async Task SetAsync(HttpContext http)
    {
        var wanted = await RequestBody.ReadAsync(http, WireJson.Default.LogLevelDto);
        try
        {
            context.LogLevels.Set(wanted.Level);
        }
        catch (FormatException e)
        {
            throw ApiException.Bad($"Level: {e.Message}");
        }
        await TellAsync(http);
    }
}
