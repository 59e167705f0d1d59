using Orchestrator.Core.Serialization;
using Orchestrator.Manager.Leader;
using Orchestrator.Manager.Streams;

namespace Orchestrator.Executable.Composition;

internal sealed class NodeStreams(StreamBroker broker) : INodeStreams
{
    public Task<NodeStream> OpenAsync(NodeId node, StreamRequest request, CancellationToken ct) =>
        broker.OpenAsync(node, request, ct);
}
