using System.Text.Json.Nodes;
using Orchestrator.Api.Common;
using Orchestrator.Api.Engines;
using Orchestrator.Model;
using Orchestrator.Model.Words;
using Orchestrator.Primitives;
using Orchestrator.Store;

namespace Orchestrator.Api.Containers;

/// <summary>Keeps the records of standalone containers equal to what their engines report.</summary>
internal static class StandaloneSync
{
    /// <summary>After this time, a reservation without a container was abandoned by its manager.</summary>
    public static readonly TimeSpan ReservationLifetime = TimeSpan.FromMinutes(2);

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    private static readonly string Listing =
        "/containers/json?all=1&filters=" + Uri.EscapeDataString($"{{\"label\":[\"{LabelNames.StandaloneId}\"]}}");

    /// <summary>Runs until cancelled. Works only on the leader, and only for nodes with such containers.</summary>
    public static async Task RunAsync(ApiContext context, CancellationToken ct)
    {
        while (true)
        {
            await Task.Delay(Interval, context.Time, ct);
            if (context.Manager is not { Store.Current: { Standalones.IsEmpty: false } state } manager
                || manager.Group.Status.Leader != context.Node.Status.NodeId)
                continue;
            var view = context.Engines.OfCluster(manager);
            await Task.WhenAll(state.Standalones.Values.Select(container => container.NodeId).Distinct().Select(node =>
                view.Of(node) is { } engine
                    ? TrySyncAsync(manager, engine, ct)
                    : IgnoreFailureAsync(ApplyAsync(manager, state, node, [], ct))));
        }
    }

    public static Task TrySyncAsync(ManagerContext manager, NodeEngine engine, CancellationToken ct)
    {
        return IgnoreFailureAsync(SyncAsync(manager.Store.Current, engine.Node!));

        async Task SyncAsync(StateSnapshot before, Node node)
        {
            if (node.IsDown || before.Standalones.Values.All(container => container.NodeId != node.Id))
                return;
            await engine.PingAsync(Interval, ct);
            await ApplyAsync(manager, before, node.Id, (await engine.GetAsync(Listing, ct)).Items(), ct);
        }
    }

    /// <summary>Each change has its own transaction, because the log refuses those whose record is newer.</summary>
    /// <param name="before">read before the listing, so that it has no container that the listing could miss</param>
    public static Task ApplyAsync(
        ManagerContext manager, StateSnapshot before, NodeId node, JsonNode[] listed, CancellationToken ct) =>
        Task.WhenAll(Decide(before, node, listed, manager.Time.GetUtcNow())
            .Select(change => manager.ProposeAsync([change], ct)));

    /// <summary>For work that the next round repeats.</summary>
    public static async Task IgnoreFailureAsync(Task work)
    {
        try
        {
            await work;
        }
        catch (Exception e) when (e is ApiException or ProposalException)
        {
            // The engine is unreachable, or the cluster has no leader.
        }
    }

    public static IEnumerable<Change> Decide(StateSnapshot state, NodeId node, JsonNode[] listed, DateTimeOffset now)
    {
        var byId = listed.ToLookup(container => container.Text("Id"));
        var byLabel = listed.ToLookup(container => container.Field("Labels").Text(LabelNames.StandaloneId));
        foreach (var stored in state.Standalones.Values.Where(container => container.NodeId == node))
        {
            var isReserved = stored.ContainerId.Length == 0;
            if ((isReserved ? byLabel[stored.Id] : byId[stored.ContainerId]).FirstOrDefault() is not { } container)
            {
                if (!isReserved || now - stored.Meta.UpdatedAt > ReservationLifetime)
                    yield return Change.Delete(stored);
                continue;
            }
            // The other names are those of links: /client/alias.
            var name = container.Texts("Names").FirstOrDefault(name => name.LastIndexOf('/') == 0)?[1..] ?? "";
            ImmutableArray<PortConfig> bound =
            [
                .. container.Field("Ports").Items().Where(port => port.Number("PublicPort") > 0)
                    .Select(port => ContainerRequest.HostPortOf(
                        port.Text("Type"), (uint)port.Number("PublicPort"), port.Text("IP")))
                    .Distinct().OrderBy(HostPort.Of),
            ];
            var seen = stored with
            {
                ContainerId = container.Text("Id"),
                Name = (state.Named(StoredKinds.Standalones, name)?.Id ?? stored.Id) == stored.Id ? name : "",
                IsActive = container.Text("State") is not ("exited" or "dead" or "removing"),
                BoundPorts = bound.SequenceEqual(stored.BoundPorts) ? stored.BoundPorts : bound,
            };
            if (seen != stored)
                yield return Change.Update(seen with { Meta = stored.Meta.Touched(now) });
        }
    }
}
