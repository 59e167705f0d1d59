namespace Orchestrator.Core.Model;

/// <summary>A stream to a node could not be opened. The message is printed after a task's name.</summary>
public sealed class NodeStreamException(string message) : Exception(message)
{
    public NodeStreamException(DialBackOutcome outcome)
        : this(outcome switch
        {
            DialBackOutcome.NodeDown or DialBackOutcome.NoSession => "its node is not available",
            DialBackOutcome.Sent => "its node is not responding, or cannot reach this manager's cluster port",
            DialBackOutcome.Unsupported => "its node or the leader runs an older version of swarmnet",
            _ => "the cluster has no leader; retry in a moment",
        }) => IsUnsupported = outcome == DialBackOutcome.Unsupported;

    /// <summary>The agent or leader runs version 0.2 or earlier, so the caller may use the session instead.</summary>
    public bool IsUnsupported { get; }
}
