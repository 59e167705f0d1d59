using System.Collections.Concurrent;
using Orchestrator.Contracts;
using Orchestrator.Core.Serialization;
using Orchestrator.Manager.Leader;

namespace Orchestrator.Manager.Api.Volumes.Paths;

/// <summary>Finds the nodes that have all the given host paths.</summary>
internal static class PathSearch
{
    private const int MaxParallel = 32;

    private static readonly TimeSpan TotalTimeout = TimeSpan.FromSeconds(15);

    /// <returns>omits nodes that do not respond in time, or run version 0.4 or earlier</returns>
    public static async Task<PathNodesDto> RunAsync(
        ManagerContext manager, ImmutableArray<string> paths, CancellationToken ct)
    {
        using var timeout = new CancellationTokenSource(TotalTimeout, manager.Time);
        using var lifetime = CancellationTokenSource.CreateLinkedTokenSource(ct, timeout.Token);
        var request = new PathStreamRequest { Paths = paths };
        var reports = new ConcurrentQueue<(string Node, PathReport Report)>();
        await Parallel.ForEachAsync(
            manager.State.Nodes.Values.Where(node => node.IsReady),
            new ParallelOptions { MaxDegreeOfParallelism = MaxParallel, CancellationToken = ct },
            async (node, _) =>
            {
                if (await QueryAsync(manager.Streams, node.Id, request, lifetime.Token) is { } report)
                    reports.Enqueue((node.Description.Hostname, report));
            });
        var nodesByHasAll = reports.OrderBy(reply => reply.Node, StringComparer.Ordinal)
            .ToLookup(reply => reply.Report.HasAll, reply => reply.Node);
        return new()
        {
            Nodes = [.. nodesByHasAll[true]], EmptyNodes = [.. nodesByHasAll[false]],
            IsComplete = reports.Count == manager.State.Nodes.Count,
            OnLocalDisk = !reports.IsEmpty && reports.All(reply => reply.Report.OnLocalDisk),
        };
    }

    /// <returns>the paths that have content on the first node, but not on the second. Omits unknown ones</returns>
    public static async Task<List<string>> OnlyOnFirstAsync(
        ManagerContext manager, IEnumerable<string> paths, NodeId first, NodeId second, CancellationToken ct)
    {
        using var timeout = new CancellationTokenSource(TotalTimeout, manager.Time);
        using var lifetime = CancellationTokenSource.CreateLinkedTokenSource(ct, timeout.Token);
        List<string> found = [];
        foreach (var path in paths)
        {
            var request = new PathStreamRequest { Paths = [path] };
            if (await QueryAsync(manager.Streams, second, request, lifetime.Token) is { HasAll: false }
                && await QueryAsync(manager.Streams, first, request, lifetime.Token) is { HasAll: true })
                found.Add(path);
        }
        return found;
    }

    private static async Task<PathReport?> QueryAsync(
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
