using Orchestrator.Core.Serialization;
using Orchestrator.Manager.Leader;

namespace Orchestrator.Tests.Support.Builders;

internal sealed class UnreachableNodes : INodeStreams
{
    public Task<NodeStream> OpenAsync(NodeId node, StreamRequest request, CancellationToken ct) =>
        Task.FromException<NodeStream>(new NodeStreamException(DialBackOutcome.NoSession));
}
