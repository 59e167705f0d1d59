using Orchestrator.Control.Networks;
using Orchestrator.Core.Serialization;
using Orchestrator.Core.StoredData;
using Orchestrator.Manager.Sessions.Volumes;

namespace Orchestrator.Manager.Sessions;

/// <summary>Node status transitions for connects and missed heartbeats. Pure; null means no change.</summary>
internal static class NodeChanges
{
    public const string HeartbeatFailure = "heartbeat failure";

    /// <param name="address">IP address that the manager sees</param>
    public static Node? Connected(
        Node node, NodeDescription description, string address, DateTimeOffset now, StateSnapshot state)
    {
        if (description.Volumes is { } inventory)
            description = description with { Volumes = VolumeIdentities.ToStore(state, node.Id, inventory) };
        // The number determines the node's overlay addresses.
        var number = node.Number == 0 && description.Networking is not null ? NodeNumbers.Free(state) : node.Number;
        var status = node.IsReady
            ? node.Status with { Address = address }
            : new NodeStatus { State = NodeState.Ready, Address = address, Since = now };
        return status == node.Status && number == node.Number && Canonical.Same(description, node.Description)
            ? null
            : node with { Status = status, Description = description, Number = number, Meta = node.Meta.Touched(now) };
    }

    /// <summary>The node has missed heartbeats, but is not yet considered down.</summary>
    /// <param name="hasClosed">the node's host closed the session</param>
    public static Node? Suspect(Node node, bool hasClosed, DateTimeOffset now)
    {
        if (!node.IsReady)
            return null;
        return hasClosed
            ? WithState(node, NodeState.Unknown, StoredMessages.NodeWithoutDaemon, NodeConditions.NoDaemon, now)
            : WithState(node, NodeState.Unknown, "missed heartbeats", NodeConditions.None, now);
    }

    /// <summary>The node's heartbeat timeout has expired.</summary>
    /// <param name="hasClosed">the node's host closed the session</param>
    public static Node? Lost(Node node, bool hasClosed, DateTimeOffset now) => hasClosed || node.Status.HasNoDaemon
        ? Down(node, $"{HeartbeatFailure}; {StoredMessages.NodeWithoutDaemon}", now, NodeConditions.NoDaemon)
        : Down(node, HeartbeatFailure, now);

    /// <summary>The node stopped its tasks and left. It counts as fenced, so at-most-once tasks can move.</summary>
    public static Node? Left(Node node, bool hasExclusiveTasks, DateTimeOffset now)
    {
        var left = Down(node, StoredMessages.NodeLeft, now, NodeConditions.Left);
        return hasExclusiveTasks && left is not null ? left with { Status = left.Status.AsFenced() } : left;
    }

    public static Node? Down(
        Node node, string message, DateTimeOffset now, NodeConditions conditions = NodeConditions.None) =>
        node.IsDown ? null : WithState(node, NodeState.Down, message, conditions, now);

    private static Node WithState(
        Node node, NodeState state, string message, NodeConditions conditions, DateTimeOffset now)
    {
        var status = node.Status with { State = state, Message = message, StoredConditions = conditions, Since = now };
        return node with { Status = status, Meta = node.Meta.Touched(now) };
    }

    /// <summary>A node that has just got its certificate and has not connected yet.</summary>
    public static Node Joined(NodeId id, NodeRole role, JoinRequest request, DateTimeOffset now) => new()
    {
        Id = id,
        Meta = ObjectMeta.New(now),
        Spec = new NodeSpec { Role = role, Availability = request.Availability },
        Description = new NodeDescription { Hostname = request.Hostname },
        Status = new NodeStatus { State = NodeState.Unknown, Message = "joined, not connected yet", Since = now },
    };
}
