using Orchestrator.Core.Serialization;

namespace Orchestrator.Manager.Leader;

public interface INodeStreams
{
    /// <returns>a stream whose request the agent has accepted; the caller disposes it</returns>
    /// <exception cref="NodeStreamException">the node is unavailable or too old, or refuses the request</exception>
    Task<NodeStream> OpenAsync(NodeId node, StreamRequest request, CancellationToken ct);
}
