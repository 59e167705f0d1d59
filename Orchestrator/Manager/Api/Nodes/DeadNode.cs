using Orchestrator.Control.Store;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Sessions.Networks;

namespace Orchestrator.Manager.Api.Nodes;

/// <summary>The target of <c>node replace</c>. The node may have been removed already.</summary>
internal sealed record DeadNode(NodeId Id, string Hostname)
{
    /// <summary>A new host may have reused the name. So this prefers, in order: a node that is down, a removed node
    /// that still has volume records, a node that is up, and any other removed node.</summary>
    /// <param name="state">covers all namespaces</param>
    public static DeadNode Find(StateSnapshot state, string text)
    {
        var matching = state.Nodes.Values.Where(node => Matches(node.Key, node.Description.Hostname)).ToList();
        var down = matching.FindAll(node => node.IsDown);
        if (down is [var only])
            return new(only.Id, only.Description.Hostname);
        if (down.Count == 0 && NewestVolumeOfRemovedNode() is { } volume)
            return new(volume.NodeId, volume.Hostname);
        // Only the removal event distinguishes a completed replacement from a misspelled name.
        if (matching.Count == 0 && state.Events.After(EventCursor.Start).LastOrDefault(evt =>
            evt is { Type: "node", Action: "remove" } && Matches(evt.Subject, evt.Attributes["name"])) is { } removal)
            return new(new(removal.Subject), removal.Attributes["name"]);
        var found = Lookups.Node(state, text); // throws for an unknown or ambiguous name
        return new(found.Id, found.Description.Hostname);

        bool Matches(string id, string host) => id == text || host.Equals(text, StringComparison.OrdinalIgnoreCase);

        Volume? NewestVolumeOfRemovedNode() => state.Volumes.Values
            .Where(row => Matches(row.NodeId.Value, row.Hostname) && state.Node(row.NodeId) is null)
            .MaxBy(row => row.Meta.CreatedAt);
    }

    /// <exception cref="ApiException">the node is not down, so it may be writing data that the backups lack</exception>
    public static void RequireDown(Node node)
    {
        var host = node.Description.Hostname;
        if (node.IsReady)
            throw ApiException.Conflict($"node {host} is not down, and its backups are older than its volumes. Move "
                + $"the volumes instead: swarmnet node drain --move-volumes {host}");
        if (!node.IsDown)
            throw ApiException.Conflict($"node {host} is not down yet: try again when swarmnet node ls shows Down");
    }

    /// <summary>Also pings the host, unless an earlier ping has already shown that it does not respond.</summary>
    /// <inheritdoc cref="RequireDown"/>
    public async Task RequireDeadAsync(ManagerContext manager, CancellationToken ct)
    {
        if (manager.Store.Current.Node(Id) is not { } node)
            return;
        RequireDown(node);
        if (RouteChanges.MayCarryTraffic(node) && await manager.ProbeDataPaths([node.Number], ct) is { Count: > 0 })
            throw ApiException.Conflict($"only the daemon of node {Hostname} is down: the host responds, and its tasks "
                + "may still be writing. Start the daemon, or power off the host");
    }
}
