using Orchestrator.Core.Serialization;

namespace Orchestrator.Manager.Leader.Traffic;

/// <summary>Requests the counters of every node that can run a proxy.</summary>
internal static class TrafficPoll
{
    private const int MaxStreams = 256;

    /// <summary>Covers a slow proxy and the second that a node may need for its first rate.</summary>
    private static readonly TimeSpan NodeTimeout = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan MinInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan IntervalPerNode = TimeSpan.FromMilliseconds(10);

    public static IEnumerable<Node> NodesOf(StateSnapshot state) =>
        state.Nodes.Values.Where(node => node is { Description.Networking: not null, Status.HasLeft: false });

    /// <summary>The pause between polls, which keeps a manager under 100 streams per second.</summary>
    public static TimeSpan Interval(StateSnapshot state) =>
        TimeSpan.FromTicks(Math.Max(MinInterval.Ticks, IntervalPerNode.Ticks * state.Nodes.Count));

    /// <param name="add">called once for each node, never concurrently; a failure has an error</param>
    public static Task RunAsync(
        StateSnapshot state, INodeStreams streams, TrafficStreamRequest request, Action<Node, NodeTraffic> add,
        TimeProvider time, CancellationToken ct)
    {
        var addLock = new Lock();
        var options = new ParallelOptions { MaxDegreeOfParallelism = MaxStreams, CancellationToken = ct };
        return Parallel.ForEachAsync(NodesOf(state), options, async (node, token) =>
        {
            var traffic = node.IsDown ? new() { Error = "it is down" } : await ReadAsync(node.Id, token);
            lock (addLock)
                add(node, traffic);
        });

        async Task<NodeTraffic> ReadAsync(NodeId node, CancellationToken token)
        {
            using var limit = new Deadline(NodeTimeout, time, token);
            try
            {
                await using var stream = await streams.OpenAsync(node, request, limit.Token);
                await stream.CompleteWritesAsync(limit.Token);
                var traffic = await FrameStream.ReadFrameAsync<NodeTraffic>(stream, FrameLimits.FromAgent, limit.Token);
                // Reading to the end lets the agent reuse its connection.
                await FrameStream.ReadFrameAsync<NodeTraffic>(stream, 0, limit.Token);
                return traffic ?? new() { Error = "it sent no counters" };
            }
            catch (OperationCanceledException) when (!token.IsCancellationRequested)
            {
                return new() { Error = $"it did not respond within {NodeTimeout.TotalSeconds:0} s" };
            }
            catch (Exception e) when (e is NodeStreamException or IOException or InvalidDataException)
            {
                return new() { Error = e.Message };
            }
        }
    }
}
