using Orchestrator.Control.Volumes;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Engines;

/// <summary>Removes the cluster's records of the Docker volumes that one request deletes, if this node is a manager.
/// Create it before the deletion.</summary>
internal sealed class EngineVolumeRemoval(HttpContext http, ApiContext context, NodeEngine engine)
{
    private static readonly TimeSpan ReportTimeout = TimeSpan.FromSeconds(30);

    private readonly StateSnapshot? _before = context.Manager?.Store.Current;
    private readonly CancellationToken _ct = http.RequestAborted;

    public async Task DeleteAndRespondAsync(string name)
    {
        var target = $"/volumes/{Uri.EscapeDataString(name)}{http.Request.QueryString.ToUriComponent()}";
        using var request = await engine.CreateRequestAsync(HttpMethod.Delete, target, http.Version(), _ct);
        using var response = await engine.SendAsync(request, _ct);
        await NodeEngine.RequireSuccessAsync(response, _ct);
        await RemoveRecordsAsync([name]);
        await Respond.EmptyAsync(http, StatusCodes.Status204NoContent);
    }

    public async Task RemoveRecordsAsync(IEnumerable<string> deleted)
    {
        if (context.Manager is not { } manager || _before?.Node(context.Engines.NodeIdOf(engine)) is not { } node)
            return;
        var records = DeletedVolumes.RecordsOf(_before, node, deleted.ToHashSet());
        if (records.IsEmpty)
            return;
        await manager.CommitAsync(
            state => DeletedVolumes.RequestRemoval(state, records, manager.Ids.Next(), manager.Time.GetUtcNow()), _ct);
        if (!await manager.WaitUntilAsync(state => !DeletedVolumes.Remaining(state, records).Any(), ReportTimeout, _ct))
            throw ApiException.Unavailable($"the data was deleted, but node {node.Description.Hostname} has not "
                + "confirmed that: before you use the name again, wait until swarmnet volume ls no longer lists it");
    }
}
