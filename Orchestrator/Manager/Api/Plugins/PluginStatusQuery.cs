using Orchestrator.Core.Plugins;
using Orchestrator.Core.Serialization;
using Orchestrator.Manager.Leader;

namespace Orchestrator.Manager.Api.Plugins;

/// <param name="DefaultPhase">the phase of a plugin without a report</param>
/// <param name="Error">the reason for that phase</param>
internal sealed record NodePlugins(
    Node Node, ImmutableArray<PluginReport> Reports, PluginPhase DefaultPhase = PluginPhase.Missing,
    string Error = "it is not in the node's plugin directory")
{
    public PluginReport Of(string name) => Reports.FirstOrDefault(report => report.Name == name)
        ?? new PluginReport { Name = name, Phase = DefaultPhase, Error = Error };
}

/// <summary>Queries nodes for plugin status. It is not stored, so a crash loop does not grow the Raft log.</summary>
internal static class PluginStatusQuery
{
    private const int MaxConcurrentNodes = 32;

    private static readonly TimeSpan NodeTimeout = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan TotalTimeout = TimeSpan.FromSeconds(15);

    /// <param name="name">empty for all plugins</param>
    public static async Task<ImmutableArray<NodePlugins>> RunAsync(
        ApiContext context, ManagerContext manager, IEnumerable<Node> nodes, string name, CancellationToken ct)
    {
        var self = context.Node.Status.NodeId;
        using var permits = new SemaphoreSlim(MaxConcurrentNodes);
        using var deadline = new Deadline(TotalTimeout, manager.Time, ct);
        var ordered = nodes.OrderBy(node => node.Id != self).ThenByDescending(node => node.Spec.Role)
            .ThenBy(node => node.Description.Hostname, StringComparer.Ordinal);
        return [.. await Task.WhenAll(ordered.Select(ReadAsync))];

        async Task<NodePlugins> ReadAsync(Node node)
        {
            if (node.Id == self)
                return new(node, context.Plugins?.Inspect(name) ?? []);
            if (!node.IsReady)
                return new(node, [], PluginPhase.Unknown, "the node is not ready");
            using var permit = await permits.AcquireAsync(ct);
            using var stop = new Deadline(NodeTimeout, manager.Time, deadline.Token);
            try
            {
                return new(node, await QueryAsync(manager.Streams, node.Id, name, stop.Token));
            }
            catch (Exception e) when (e is NodeStreamException or IOException or InvalidDataException
                || (e is OperationCanceledException && !ct.IsCancellationRequested))
            {
                var reason = e is OperationCanceledException ? "the node did not respond" : e.Message;
                return new(node, [], PluginPhase.Unknown, reason);
            }
        }
    }

    private static async Task<ImmutableArray<PluginReport>> QueryAsync(
        INodeStreams streams, NodeId node, string name, CancellationToken ct)
    {
        await using var stream = await streams.OpenAsync(node, new PluginStreamRequest { Name = name }, ct);
        await stream.CompleteWritesAsync(ct);
        List<PluginReport> reports = [];
        while (reports.Count < 2 * PluginDirectory.MaxPlugins
            && await FrameStream.ReadFrameAsync<PluginReport>(stream, PluginReport.MaxBytes, ct) is { } report)
            reports.Add(report);
        return [.. reports];
    }
}
