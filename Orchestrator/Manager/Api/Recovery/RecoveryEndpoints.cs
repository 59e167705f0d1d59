using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Contracts;
using Orchestrator.Control.Store;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Leader.Backups;

namespace Orchestrator.Manager.Api.Recovery;

/// <summary>
/// For operators: the cluster's state out to a file and back, and a new key for a manager's log.
/// </summary>
internal sealed class RecoveryEndpoints(ApiContext context)
{
    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapPost("/swarmnet/v1/backup", BackupAsync).OnlyReads().Requires(Verb.Create, "backup");
        routes.MapPost("/swarmnet/v1/restore", RestoreAsync).AnswersAlways().Requires(Verb.Create, "cluster");
        routes.MapPost("/swarmnet/v1/rotate-key", RotateKeyAsync).Requires(Verb.Update, "encryption-key");
    }

    /// <summary>
    /// As of a moment after the request came; with <c>consistency=stale</c> as this manager knows it, leader or not.
    /// </summary>
    private async Task BackupAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var request = await RequestBody.ReadAsync(http, WireJson.Default.BackupRequestDto);
        var passphrase = Passphrases.ForNew(request.Passphrase);
        var image = BackupImage.Of(manager.Store.Current, manager.Time.GetUtcNow());
        http.Response.ContentType = "application/octet-stream";
        await StateBackup.WriteAsync(http.Response.Body, image, passphrase, manager.Ids, http.RequestAborted);
    }

    /// <summary>Of this manager alone: each has a key of its own.</summary>
    private async Task RotateKeyAsync(HttpContext http) =>
        await context.RequireManager(http).Group.RotateKeyAsync(http.RequestAborted);

    private async Task RestoreAsync(HttpContext http)
    {
        NodeRefusals.RequireOutside(context.Node.Status);
        // Whoever reads it counts the bytes.
        http.Features.GetRequiredFeature<IHttpMaxRequestBodySizeFeature>().MaxRequestBodySize = null;
        var request = await RestoreRequestReader.ReadAsync(http.Request.Body, http.RequestAborted);
        var restored = await context.Node.RestoreAsync(request, http.Request.Body, http.RequestAborted);
        var dto = new RestoreResponseDto
        {
            NodeId = restored.NodeId.Value,
            TakenAt = restored.TakenAt,
            Services = restored.Services,
            FormerManagers = restored.FormerManagers,
            AutoLock = restored.AutoLock,
            ForkedAt = restored.ForkedAt,
        };
        await Respond.JsonAsync(http, dto, WireJson.Default.RestoreResponseDto);
    }
}
