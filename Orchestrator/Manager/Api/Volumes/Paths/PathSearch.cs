using System.Collections.Concurrent;
using Orchestrator.Core.Serialization;
using Orchestrator.Manager.Leader;

namespace Orchestrator.Manager.Api.Volumes.Paths;

/// <summary>Finds the nodes that have all of some host paths.</summary>
internal static class PathSearch
{
    private const int NodesAtOnce = 32;

    /// <summary>For the whole search.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(15);

    /// <returns>host names; without the nodes that do not respond in time, or run version 0.4 or earlier</returns>
    public static async Task<IReadOnlyList<string>> RunAsync(
        ManagerContext manager, ImmutableArray<string> paths, CancellationToken ct)
    {
        using var timeout = new CancellationTokenSource(Timeout, manager.Time);
        using var life = CancellationTokenSource.CreateLinkedTokenSource(ct, timeout.Token);
        var (request, found) = (new PathStreamRequest { Paths = paths }, new ConcurrentQueue<string>());
        await Parallel.ForEachAsync(
            manager.State.Nodes.Values.Where(node => node.IsReady),
            new ParallelOptions { MaxDegreeOfParallelism = NodesAtOnce, CancellationToken = ct },
            async (node, _) =>
            {
                if (await HasAllAsync(manager.Streams, node.Id, request, life.Token))
                    found.Enqueue(node.Description.Hostname);
            });
        return [.. found.Order(StringComparer.Ordinal)];
    }

    private static async Task<bool> HasAllAsync(
        INodeStreams streams, NodeId node, PathStreamRequest request, CancellationToken ct)
    {
        try
        {
            await using var stream = await streams.OpenAsync(node, request, ct);
            await stream.CompleteWritesAsync(ct);
            return await FrameStream.ReadFrameAsync<PathReport>(stream, PathReport.MaxBytes, ct) is { HasAll: true };
        }
        catch (Exception e) when (e is NodeStreamException or IOException or InvalidDataException
            or OperationCanceledException)
        {
            return false;
        }
    }
}
