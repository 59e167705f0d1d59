namespace Orchestrator.Manager.Sessions.Networks;

/// <summary>Probes whether a down node still responds on the overlay network (its data path). If so,
/// <see cref="ServiceRoutes"/> keeps the routes to a service's last tasks there, and stateful tasks' DNS.</summary>
internal sealed class DataPathMonitor(DispatchingContext context, NodeWriter writer)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(750);

    private readonly Signal _nodesChanged = new(context.Time);

    private static bool IsProbed(StateSnapshot state, Node node) =>
        node is { IsDown: true, Number: not 0, Status.HasLeft: false } && state.TasksOn(node.Id).Values.Any(
            task => !task.Addresses.IsEmpty && task.Status.State.HoldsResources()
                && (TaskRouting.ShouldRun(task) || task.Status.IsPrimary));

    public void NodesChanged() => _nodesChanged.Set();

    public async Task RunAsync(CancellationToken ct)
    {
        while (true)
        {
            await Task.Delay(Interval, context.Time, ct);
            if (!context.Store.Current.Nodes.Values.Any(node => node.IsDown))
                await _nodesChanged.WaitAsync(ct);
            await CheckAsync(ct);
        }
    }

    internal async Task CheckAsync(CancellationToken ct)
    {
        var state = context.Store.Current;
        var down = state.Nodes.Values.Where(node => IsProbed(state, node)).ToArray();
        if (down.Length == 0)
            return;
        var responding = await context.ProbeDataPaths([.. down.Select(node => node.Number)], ct);
        try
        {
            await Task.WhenAll(down.Select(node => RecordAsync(node, responding?.Contains(node.Number) == false, ct)));
        }
        catch (ProposalException)
        {
            // The next round probes and writes again.
        }
    }

    private Task<bool> RecordAsync(Node probed, bool isDown, CancellationToken ct) => writer.ChangeAsync(
        probed.Id,
        node => node.Status == probed.Status && node.Status.IsDataPathDown != isDown
            ? node with { Status = node.Status with { IsDataPathDown = isDown }, Meta = node.Meta.Touched(context.Now) }
            : null,
        ct);
}
