using System.Collections.Concurrent;
using System.IO.Pipelines;
using Orchestrator.Core.Serialization;
using Orchestrator.Manager.Leader;

namespace Orchestrator.Tests.Unit.Builders;

/// <summary>Agents whose responses a test writes. The script may throw a <see cref="NodeStreamException"/>.</summary>
internal sealed class ScriptedNodes(Func<NodeId, StreamRequest, NodeStream, Task> script) : INodeStreams
{
    public ConcurrentQueue<(NodeId Node, StreamRequest Request)> Opened { get; } = new();

    /// <summary>A node that runs a proxy.</summary>
    public static Node WithProxy(Node node) => node with
    {
        Description = node.Description with { Networking = new NodeNetworking() },
    };

    public static async Task SendAsync<T>(NodeStream stream, params T[] frames)
        where T : class
    {
        foreach (var frame in frames)
            await FrameStream.WriteFrameAsync(stream, frame, CancellationToken.None);
        await stream.CompleteWritesAsync(CancellationToken.None);
    }

    public async Task<NodeStream> OpenAsync(NodeId node, StreamRequest request, CancellationToken ct)
    {
        Opened.Enqueue((node, request));
        var pipe = new Pipe(new PipeOptions(pauseWriterThreshold: 0));
        await script(node, request, new NodeStream(pipe.Writer.AsStream(leaveOpen: true)));
        return new NodeStream(new InputOnly(pipe.Reader.AsStream()));
    }

    private sealed class InputOnly(Stream input) : MemoryStream
    {
        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            input.ReadAsync(buffer, cancellationToken);
    }
}
