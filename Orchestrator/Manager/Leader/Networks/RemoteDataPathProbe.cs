using Orchestrator.Core.Serialization;

namespace Orchestrator.Manager.Leader.Networks;

/// <summary>Asks other nodes to ping nodes over the overlay network: a leader without tasks may not be on it.</summary>
internal sealed class RemoteDataPathProbe(INodeStreams streams, TimeProvider time)
{
    /// <summary>More than one, so that a faulty prober does not get the routes to a healthy node removed.</summary>
    private const int MaxProbers = 3;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    /// <param name="nodes">node numbers</param>
    /// <returns>the nodes that responded to any prober; null if no node could probe</returns>
    public async Task<IReadOnlySet<int>?> RunAsync(StateSnapshot state, ImmutableArray<int> nodes, CancellationToken ct)
    {
        var probers = state.Nodes.Values.Where(node => node.IsReady
            && state.TasksOn(node.Id).Values.Any(task => !task.Addresses.IsEmpty && task.Status.IsServing));
        var results = await Task.WhenAll(probers.Take(MaxProbers).Select(node => TryProbeAsync(node.Id, nodes, ct)));
        var reports = results.OfType<DataPathReport>().ToArray();
        return reports.Length == 0 ? null : reports.SelectMany(report => report.Responding).ToHashSet();
    }

    private async Task<DataPathReport?> TryProbeAsync(NodeId prober, ImmutableArray<int> nodes, CancellationToken ct)
    {
        using var deadline = new Deadline(Timeout, time, ct);
        try
        {
            var request = new DataPathStreamRequest { Nodes = nodes };
            await using var stream = await streams.OpenAsync(prober, request, deadline.Token);
            await stream.CompleteWritesAsync(deadline.Token);
            return await FrameStream.ReadFrameAsync<DataPathReport>(stream, DataPathReport.MaxBytes, deadline.Token);
        }
        catch (Exception e) when (e is NodeStreamException or IOException or InvalidDataException
            || (e is OperationCanceledException && !ct.IsCancellationRequested))
        {
            return null;
        }
    }
}
