using Orchestrator.Dispatching.Streams;
using Orchestrator.Leader;
using Orchestrator.Model;
using Orchestrator.Serialization;

namespace Orchestrator.Roles;

/// <summary>Gives the API streams to nodes.</summary>
internal sealed class NodeStreams(StreamBroker broker) : INodeStreams
{
    public Task<NodeStream> OpenAsync(NodeId node, StreamRequest request, CancellationToken ct) =>
        broker.OpenAsync(node, request, ct);
}
