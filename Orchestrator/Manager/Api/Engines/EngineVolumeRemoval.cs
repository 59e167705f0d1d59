using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Sessions;

namespace Orchestrator.Manager.Api.Engines;

/// <summary>Removes the cluster's records of the Docker volumes that one request deletes.</summary>
/// <param name="records">by volume name; read before the deletion, after which every volume is just missing</param>
internal sealed class EngineVolumeRemoval(
    ApiContext context, NodeEngine engine, IReadOnlyDictionary<string, string> records, CancellationToken ct)
{
    public static async Task<EngineVolumeRemoval> PrepareAsync(
        ApiContext context, NodeEngine engine, CancellationToken ct) =>
        new(context, engine, await new EngineGuard(context, engine).VolumeRecordsAsync(ct), ct);

    public static async Task DeleteAndRespondAsync(HttpContext http, ApiContext context, NodeEngine engine, string name)
    {
        var ct = http.RequestAborted;
        var removal = await PrepareAsync(context, engine, ct);
        var target = $"/volumes/{Uri.EscapeDataString(name)}{http.Request.QueryString.ToUriComponent()}";
        using var request = await engine.CreateRequestAsync(HttpMethod.Delete, target, http.Version(), ct);
        using var response = await engine.SendAsync(request, ct);
        await NodeEngine.RequireSuccessAsync(response, ct);
        await removal.RemoveRecordsAsync([name]);
        await Respond.EmptyAsync(http, StatusCodes.Status204NoContent);
    }

    public async Task RemoveRecordsAsync(IEnumerable<string> deleted)
    {
        var report = new DeletedVolumesReport
        {
            Records = [.. deleted.Where(records.ContainsKey).Select(name => records[name])],
        };
        if (report.Records.IsEmpty || context.Engines.NodeIdOf(engine) is not { } node)
            return;
        var isConfirmed = context.Manager is { } manager
            ? await new DeletedVolumeRecords(manager.Store, manager.Proposer, manager.Time, manager.Ids)
                .RemoveAsync(node, report, ct)
            : await context.Node.ReportDeletedVolumesAsync(report, ct);
        if (!isConfirmed)
            throw ApiException.Unavailable("the data was deleted, but the managers have not recorded that: before you "
                + "use the name again, check that swarmnet volume ls no longer lists it");
    }
}
