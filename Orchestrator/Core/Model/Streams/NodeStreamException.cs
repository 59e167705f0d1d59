namespace Orchestrator.Core.Model;

/// <summary>A stream to a node could not be opened. The message is printed after a task's name.</summary>
public sealed class NodeStreamException(string message) : Exception(message)
{
    public NodeStreamException(DialBackOutcome outcome)
        : this(outcome switch
        {
            DialBackOutcome.NodeDown or DialBackOutcome.NoSession => "its node is not available",
            DialBackOutcome.Sent => "its node is not responding, or cannot reach this manager's cluster port",
            DialBackOutcome.Unsupported => "its node runs an outdated version of swarmnet: upgrade the node",
            _ => "the cluster has no leader; retry in a moment",
        }) => IsUnsupported = outcome == DialBackOutcome.Unsupported;

    /// <summary>The node is outdated, so a retry cannot succeed.</summary>
    public bool IsUnsupported { get; }
}
