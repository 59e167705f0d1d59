using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Contracts;
using Orchestrator.Control.Store;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Backups;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Doctor;
using Orchestrator.Manager.Api.Gateway;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Api.Plugins;
using Orchestrator.Manager.Api.Volumes;
using Orchestrator.Manager.Api.Volumes.Paths;
using Orchestrator.Manager.Leader.Backups;

namespace Orchestrator.Manager.Api.Recovery;

/// <summary>
/// For operators: what is wrong, the cluster's state out to a file and back, and a new key for a manager's log.
/// </summary>
internal sealed class RecoveryEndpoints(ApiContext context)
{
    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet("/swarmnet/v1/doctor", DiagnoseAsync).AnswersAlways().Requires(Verb.Read, "diagnosis");
        routes.MapPost("/swarmnet/v1/backup", BackupAsync).OnlyReads().Requires(Verb.Create, "backup");
        routes.MapPost("/swarmnet/v1/restore", RestoreAsync).AnswersAlways().Requires(Verb.Create, "cluster");
        routes.MapPost("/swarmnet/v1/rotate-key", RotateKeyAsync).Requires(Verb.Update, "encryption-key");
    }

    private async Task DiagnoseAsync(HttpContext http)
    {
        var facts = await context.Node.ExamineAsync(http.RequestAborted);
        var examined = facts.Networks is null ? null : facts.Node.NodeId;
        var ofCluster = context.Manager?.Store.Current is { } state
            ? HeartbeatDiagnosis.Of(state.Cluster).Concat(NetworkDiagnosis.Of(state, examined))
                .Concat(VolumeDiagnosis.Of(state)).Concat(PathDiagnosis.Of(state)).Concat(LabelDiagnosis.Of(state))
                .Concat(ImageVolumeDiagnosis.Of(state))
                .Concat(DiskDiagnosis.Of(state, facts.Node.NodeId))
                .Concat(MemoryDiagnosis.Of(state, facts.Node.NodeId))
                .Concat(CrashLoopDiagnosis.Of(state, context.Time.GetUtcNow()))
                .Concat(CaDiagnosis.Of(state, context.Time.GetUtcNow()))
            : [];
        var ofNodes = context.Manager is { Store.Current: var current } manager
            ? (await BackupDiagnosis.RunAsync(manager, current, http.RequestAborted)).Concat(
                await DomainDiagnosis.RunAsync(manager, current, current.Services.Values, http.RequestAborted))
            : [];
        var ofPlugins = await PluginDiagnosis.RunAsync(context, context.Manager, http.RequestAborted);
        IReadOnlyList<FindingDto> findings =
            [.. Diagnosis.Of(facts).Concat(ofCluster).Concat(ofNodes).Concat(ofPlugins).Select(FindingMapper.Write)];
        await Respond.JsonAsync(http, findings, WireJson.Default.IReadOnlyListFindingDto);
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
        };
        await Respond.JsonAsync(http, dto, WireJson.Default.RestoreResponseDto);
    }
}
