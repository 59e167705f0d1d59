using Orchestrator.Control.Store;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Sessions.Networks;

namespace Orchestrator.Manager.Api.Nodes;

/// <summary>The node that <c>node replace</c> means. It may have been removed already.</summary>
internal sealed record DeadNode(NodeId Id, string Hostname)
{
    /// <summary>A new host may have the same name, so nodes that are down or removed come first.</summary>
    /// <param name="state">of all namespaces</param>
    public static DeadNode Find(StateSnapshot state, string text)
    {
        var named = state.Nodes.Values.Where(node => IsMeant(node.Key, node.Description.Hostname)).ToList();
        var down = named.FindAll(node => node.IsDown);
        if (down is [var only])
            return new(only.Id, only.Description.Hostname);
        var left = state.Volumes.Values
            .Where(copy => IsMeant(copy.NodeId.Value, copy.Hostname) && state.Node(copy.NodeId) is null)
            .MaxBy(copy => copy.Meta.CreatedAt);
        if (down.Count == 0 && left is not null)
            return new(left.NodeId, left.Hostname);
        // Only its event tells a completed replacement from a misspelled name.
        if (named.Count == 0 && state.Events.Behind(EventPlace.Beginning).LastOrDefault(one =>
            one is { Type: "node", Action: "remove" } && IsMeant(one.Subject, one.Attributes["name"])) is { } removal)
            return new(new(removal.Subject), removal.Attributes["name"]);
        var found = Lookups.Node(state, text);
        return new(found.Id, found.Description.Hostname);

        bool IsMeant(string id, string host) => id == text || host.Equals(text, StringComparison.OrdinalIgnoreCase);
    }

    /// <exception cref="ApiException">the host may have newer data than the backups, and still write</exception>
    public static void RequireDown(Node node)
    {
        var host = node.Description.Hostname;
        if (node.IsReady)
            throw ApiException.Conflict($"node {host} is not down, and its backups are older than its volumes. Move "
                + $"the volumes instead: swarmnet node drain --move-volumes {host}");
        if (!node.IsDown)
            throw ApiException.Conflict($"node {host} is not down yet: try again when swarmnet node ls shows Down");
    }

    /// <summary>
    /// Also pings the host's kernel. The stored result of the leader's pings does not tell a response from a ping that
    /// could not be sent.
    /// </summary>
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
