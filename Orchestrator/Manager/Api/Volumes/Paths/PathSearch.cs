using System.Collections.Concurrent;
using Orchestrator.Manager.Leader.Volumes;

namespace Orchestrator.Manager.Api.Volumes.Paths;

/// <summary>Finds the nodes that have all the given host paths.</summary>
internal static class PathSearch
{
    private const int MaxParallel = 32;

    private static readonly TimeSpan TotalTimeout = TimeSpan.FromSeconds(15);

    /// <returns>omits nodes that do not respond in time, or cannot search</returns>
    public static async Task<PathNodesDto> RunAsync(
        ManagerContext manager, ImmutableArray<string> paths, CancellationToken ct)
    {
        using var lifetime = new Deadline(TotalTimeout, manager.Time, ct);
        var request = new PathStreamRequest { Paths = paths };
        var reports = new ConcurrentQueue<(Node Node, PathReport Report)>();
        await Parallel.ForEachAsync(
            manager.State.Nodes.Values.Where(node => node.IsReady),
            new ParallelOptions { MaxDegreeOfParallelism = MaxParallel, CancellationToken = ct },
            async (node, _) =>
            {
                if (await NodePaths.QueryAsync(manager.Streams, node.Id, request, lifetime.Token) is { } report)
                    reports.Enqueue((node, report));
            });
        var nodesByHasAll = reports.OrderBy(reply => reply.Node.Description.Hostname, StringComparer.Ordinal)
            .ToLookup(reply => reply.Report.HasAll, reply => reply.Node.Description.Hostname);
        var existsOn = reports.Where(reply => !reply.Report.HasMissing).Select(reply => reply.Node.Key);
        return new()
        {
            Nodes = [.. nodesByHasAll[true]], EmptyNodes = [.. nodesByHasAll[false]],
            ExistsOn = [.. existsOn.Order(StringComparer.Ordinal)],
            IsComplete = reports.Count == manager.State.Nodes.Count,
            OnLocalDisk = !reports.IsEmpty && reports.All(reply => reply.Report.OnLocalDisk),
        };
    }
}
