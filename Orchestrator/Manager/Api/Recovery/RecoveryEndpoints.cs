using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Leader.Backups;

namespace Orchestrator.Manager.Api.Recovery;

/// <summary>Backup and restore of the cluster state, and rotation of a manager's Raft log key.</summary>
internal sealed class RecoveryEndpoints(ApiContext context)
{
    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapPost("/swarmnet/v1/backup", BackupAsync).OnlyReads().Requires(Verb.Create, "backup");
        routes.MapPost("/swarmnet/v1/restore", RestoreAsync).SkipsReadBarrier().Requires(Verb.Create, "cluster");
        routes.MapPost("/swarmnet/v1/rotate-key", RotateKeyAsync).Requires(Verb.Update, "encryption-key");
    }

    /// <summary>Reads linearizably; <c>consistency=stale</c> uses the local state and needs no leader.</summary>
    private async Task BackupAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var request = await RequestBody.ReadAsync(http, WireJson.Default.BackupRequestDto);
        var passphrase = Passphrases.ValidateNew(request.Passphrase);
        var backup = SerializedBackup.Of(manager.Store.Current, manager.Time.GetUtcNow());
        http.Response.ContentType = "application/octet-stream";
        await StateBackup.WriteAsync(http.Response.Body, backup, passphrase, manager.Ids, http.RequestAborted);
    }

    /// <summary>Rotates only this manager's key; each manager has its own.</summary>
    private async Task RotateKeyAsync(HttpContext http) =>
        await context.RequireManager(http).Group.RotateKeyAsync(http.RequestAborted);

    private async Task RestoreAsync(HttpContext http)
    {
        NodeRoleErrors.RequireNotMember(context.Node.Status);
        // The backup reader enforces its own size limit.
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
            SchedulesHeld = true,
            ForkedAt = restored.LastRestoredAt,
        };
        await Respond.JsonAsync(http, dto, WireJson.Default.RestoreResponseDto);
    }
}
