using System.Text.Json.Nodes;
using Orchestrator.Control.Containers;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Engines;
using Orchestrator.Manager.Leader.Containers;

namespace Orchestrator.Manager.Api.Containers;

/// <summary>Lists an engine's standalone (<c>docker run</c>) containers for <see cref="StandaloneSync"/>.</summary>
internal static class StandaloneListing
{
    private static readonly string ListPath =
        "/containers/json?all=1&filters=" + Uri.EscapeDataString($"{{\"label\":[\"{LabelNames.StandaloneId}\"]}}");

    /// <returns>null unless this node is the leader and the cluster has such containers</returns>
    public static StandaloneSync? SyncOfLeader(ApiContext context)
    {
        if (context.Manager is not { Store.Current.Standalones.IsEmpty: false } manager
            || manager.Group.Status.Leader != context.Node.Status.NodeId)
            return null;
        var engines = context.Engines.OfCluster(manager);
        return new(manager.Store, manager.Proposer, manager.Time, (node, ct) => TryListAsync(engines.Of(node), ct));
    }

    public static Task TrySyncAsync(ManagerContext manager, NodeEngine engine, CancellationToken ct) =>
        new StandaloneSync(manager.Store, manager.Proposer, manager.Time, (_, token) => TryListAsync(engine, token))
            .TrySyncAsync(engine.Node!.Id, ct);

    public static ObservedContainer[] Read(IEnumerable<JsonNode> listed) =>
    [
        .. listed.Select(container => new ObservedContainer(
            container.Text("Id"),
            container.Field("Labels").Text(LabelNames.StandaloneId),
            // The other names are those of links: /client/alias.
            container.Texts("Names").FirstOrDefault(name => name.LastIndexOf('/') == 0)?[1..] ?? "",
            container.Text("State") is not ("exited" or "dead" or "removing"),
            [
                .. container.Field("Ports").Items().Where(port => port.Number("PublicPort") > 0)
                    .Select(port => ContainerRequest.HostPortOf(
                        port.Text("Type"), (uint)port.Number("PublicPort"), port.Text("IP")))
                    .Distinct().OrderBy(HostPort.Of),
            ])),
    ];

    /// <param name="engine">null if the node has left the cluster or no longer runs Docker</param>
    private static async Task<ObservedContainer[]?> TryListAsync(NodeEngine? engine, CancellationToken ct)
    {
        if (engine is null)
            return [];
        if (engine.Node!.IsDown)
            return null;
        try
        {
            await engine.PingAsync(StandaloneSync.Interval, ct);
            return Read((await engine.GetAsync(ListPath, ct)).Items());
        }
        catch (ApiException)
        {
            return null;
        }
    }
}
