using Orchestrator.Control.Backups;

namespace Orchestrator.Control.Nodes;

/// <summary>The target of <c>node replace</c>. The node may have been removed already. Pure.</summary>
public sealed record DeadNode(NodeId Id, string Hostname)
{
    /// <summary>A new host may have reused the name. So this prefers, in order: a node that is down, a removed node
    /// that still has volume records, a node that is up, and any other removed node.</summary>
    /// <param name="state">covers all namespaces</param>
    /// <param name="findNode">the usual lookup, which throws for an unknown or ambiguous name</param>
    public static DeadNode Find(StateSnapshot state, string text, Func<StateSnapshot, string, Node> findNode)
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
        var found = findNode(state, text);
        return new(found.Id, found.Description.Hostname);

        bool Matches(string id, string host) => id == text || host.Equals(text, StringComparison.OrdinalIgnoreCase);

        Volume? NewestVolumeOfRemovedNode() => state.Volumes.Values
            .Where(row => Matches(row.NodeId.Value, row.Hostname) && state.Node(row.NodeId) is null)
            .MaxBy(row => row.Meta.CreatedAt);
    }

    /// <summary>Whether the node is down, and its lease still lets it run an exclusive task.</summary>
    public static bool AwaitsFence(StateSnapshot state, NodeId id) =>
        state.Node(id) is { IsDown: true } node && NodeDeletion.Problem(state, node, isHostOff: true) is not null;

    /// <summary>Rejects a node that is not down, because it may be writing data that the backups lack.</summary>
    public static void RequireDown(Node node)
    {
        var host = node.Description.Hostname;
        if (node.IsReady)
            throw StorageException.Conflict($"node {host} is not down, and its backups are older than its volumes. "
                + $"Move the volumes instead: swarmnet node drain --move-volumes {host}");
        if (!node.IsDown)
            throw StorageException.Conflict($"node {host} is not down yet: try again when swarmnet node ls shows Down");
    }
}
