namespace Orchestrator.Core.Model;

/// <summary>A stream to a node could not be opened. The message is printed after a task's name.</summary>
public sealed class NodeStreamException(string message) : Exception(message)
{
    public NodeStreamException(InviteOutcome outcome)
        : this(outcome switch
        {
            InviteOutcome.NodeDown or InviteOutcome.NoSession => "its node is not available",
            InviteOutcome.Sent => "its node is not responding, or cannot reach this manager's cluster port",
            InviteOutcome.Unsupported => "its node or the leader runs an older version of swarmnet",
            _ => "the cluster has no leader; retry in a moment",
        }) => IsUnsupported = outcome == InviteOutcome.Unsupported;

    /// <summary>The agent or leader runs version 0.2 or earlier, so the caller may use the session instead.</summary>
    public bool IsUnsupported { get; }
}
