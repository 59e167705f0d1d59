using Orchestrator.Core.Serialization;

namespace Orchestrator.Manager.Leader.Volumes;

internal static class NodeQueries
{
    private const int MaxReportBytes = 1024;

    /// <returns>null if the node does not respond in time, or cannot examine the files</returns>
    public static async Task<TReport?> QueryAsync<TReport>(
        this INodeStreams streams, NodeId node, StreamRequest request, CancellationToken ct) where TReport : class
    {
        try
        {
            await using var stream = await streams.OpenAsync(node, request, ct);
            await stream.CompleteWritesAsync(ct);
            return await FrameStream.ReadFrameAsync<TReport>(stream, MaxReportBytes, ct);
        }
        catch (Exception e) when (e is NodeStreamException or IOException or InvalidDataException
            or OperationCanceledException)
        {
            return null;
        }
    }
}
