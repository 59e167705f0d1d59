using Orchestrator.Core.Plugins;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Manager.Api.Plugins;

/// <summary>One node's plugin reports.</summary>
/// <param name="Absent">the phase of a plugin without a report</param>
/// <param name="Error">the reason for that phase</param>
internal sealed record NodePlugins(
    Node Node, ImmutableArray<PluginReport> Reports, PluginPhase Absent = PluginPhase.Missing,
    string Error = "it is not in the node's plugin directory")
{
    public PluginReport Of(string name) => Reports.FirstOrDefault(report => report.Name == name)
        ?? new PluginReport { Name = name, Phase = Absent, Error = Error };
}

/// <summary>Queries nodes for plugin status. It is not stored, so a crash loop does not grow the Raft log.</summary>
internal static class PluginSurvey
{
    private const int MaxConcurrentNodes = 32;

    private static readonly TimeSpan NodeTimeout = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan TotalTimeout = TimeSpan.FromSeconds(15);

    /// <param name="name">empty for all plugins</param>
    /// <returns>this node first, then managers, then workers</returns>
    public static async Task<ImmutableArray<NodePlugins>> RunAsync(
        ApiContext context, ManagerContext manager, IEnumerable<Node> nodes, string name, CancellationToken ct)
    {
        var self = context.Node.Status.NodeId;
        using var permits = new SemaphoreSlim(MaxConcurrentNodes);
        using var deadline = new CancellationTokenSource(TotalTimeout, manager.Time);
        var ordered = nodes.OrderBy(node => node.Id != self).ThenByDescending(node => node.Spec.Role)
            .ThenBy(node => node.Description.Hostname, StringComparer.Ordinal);
        return [.. await Task.WhenAll(ordered.Select(ReadAsync))];

        async Task<NodePlugins> ReadAsync(Node node)
        {
            if (node.Id == self)
                return new(node, context.Plugins?.Inspect(name) ?? []);
            if (!node.IsReady)
                return new(node, [], PluginPhase.Unknown, "the node is not ready");
            if (!node.Description.Abilities.HasFlag(AgentAbilities.Plugins))
                return new(node, [], PluginPhase.Unsupported, "the node runs an older version of swarmnet");
            await permits.WaitAsync(ct);
            try
            {
                return await QueryAsync(manager, node, name, deadline.Token, ct);
            }
            finally
            {
                permits.Release();
            }
        }
    }

    private static async Task<NodePlugins> QueryAsync(
        ManagerContext manager, Node node, string name, CancellationToken deadline, CancellationToken ct)
    {
        using var timeout = new CancellationTokenSource(NodeTimeout, manager.Time);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct, timeout.Token, deadline);
        try
        {
            await using var stream = await manager.Streams.OpenAsync(
                node.Id, new PluginStreamRequest { Name = name }, stop.Token);
            await stream.CompleteWritesAsync(stop.Token);
            List<PluginReport> reports = [];
            while (reports.Count < 2 * PluginDirectory.MaxPlugins
                && await FrameStream.ReadFrameAsync<PluginReport>(stream, PluginReport.MaxBytes, stop.Token) is { } one)
                reports.Add(one);
            return new(node, [.. reports]);
        }
        catch (Exception e) when (e is NodeStreamException or IOException or InvalidDataException
            || (e is OperationCanceledException && !ct.IsCancellationRequested))
        {
            var reason = e is OperationCanceledException ? "the node did not respond" : e.Message;
            return new(node, [], PluginPhase.Unknown, reason);
        }
    }
}
