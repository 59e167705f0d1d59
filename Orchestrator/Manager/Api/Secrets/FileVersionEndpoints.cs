using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.DryRuns;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Secrets;

/// <summary>Endpoints for versions of secrets or configs. Docker clients see only the newest version.</summary>
internal sealed class FileVersionEndpoints(ApiContext context, FileKind kind)
{
    public void Map(IEndpointRouteBuilder routes)
    {
        var path = $"/{kind.Name}s/{{id}}";
        routes.MapGet($"{path}/versions", ListAsync).Requires(Verb.Read, kind.Name);
        routes.MapPost($"{path}/versions", AddAsync).Requires(Verb.Update, kind.Name).AllowsDryRun();
        routes.MapPost($"{path}/rollback", RollBackAsync).Requires(Verb.Rollback, kind.Name);
    }

    private Task ListAsync(HttpContext http)
    {
        var state = context.RequireManager(http).State;
        var file = kind.Find(state, http.RouteText("id"));
        return Respond.JsonAsync(
            http, SecretOrConfigMapper.ToVersionDtos(state, file), WireJson.Default.IReadOnlyListFileVersionDto);
    }

    private async Task AddAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var sent = await RequestBody.ReadAsync(http, WireJson.Default.TaskFileSpecDto);
        await ReplyAsync(http, await FileVersionWrites.AddAsync(
            manager, kind, http.RouteText("id"), sent, http.Argument("deferred").Split(','), http.RequestAborted));
    }

    private async Task RollBackAsync(HttpContext http) => await ReplyAsync(http, await FileVersionWrites.RollBackAsync(
        context.RequireManager(http), kind, http.RouteText("id"), http.Number("to", "version"), http.RequestAborted));

    private static Task ReplyAsync(HttpContext http, (FileId Id, bool IsNew) newest) => Respond.JsonAsync(
        http, newest.IsNew ? StatusCodes.Status201Created : StatusCodes.Status200OK,
        new TaskFileCreateResponseDto { Id = newest.Id.Value }, WireJson.Default.TaskFileCreateResponseDto);
}
