using Orchestrator.Core.Serialization;

namespace Orchestrator.Manager.Leader.Volumes;

internal static class NodePaths
{
    /// <returns>null if the node does not respond in time, or rejects the request</returns>
    public static async Task<PathReport?> QueryAsync(
        INodeStreams streams, NodeId node, PathStreamRequest request, CancellationToken ct)
    {
        try
        {
            await using var stream = await streams.OpenAsync(node, request, ct);
            await stream.CompleteWritesAsync(ct);
            return await FrameStream.ReadFrameAsync<PathReport>(stream, PathReport.MaxBytes, ct);
        }
        catch (Exception e) when (e is NodeStreamException or IOException or InvalidDataException
            or OperationCanceledException)
        {
            return null;
        }
    }
}
