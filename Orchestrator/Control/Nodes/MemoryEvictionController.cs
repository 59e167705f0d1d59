namespace Orchestrator.Control.Nodes;

/// <summary>Evicts tasks from nodes under memory pressure, one at a time in the whole cluster.</summary>
public sealed class MemoryEvictionController : IController
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    public string Name => "memory evictions";

    public TableSet Watches { get; } = new(Table.Clusters, Table.Nodes);

    public IEnumerable<string> KeysOf(StateChange change, StateSnapshot before) =>
        IsEnabled(change.Snapshot) ? ["all"] : [];

    public ControllerDecision Decide(ReconcileContext context, string key)
    {
        var state = context.State;
        Node[] pressured = IsEnabled(state)
            ? [.. state.Nodes.Values.Where(node => !node.IsDown && MemoryPressure.Of(node) is not null)]
            : [];
        if (pressured.Length == 0)
            return new([], null);
        var requeueAt = context.Now + Interval;
        if (pressured.Any(node => MemoryVictims.IsEvictionPending(context, node)))
            return new([], requeueAt);
        var eviction = pressured.Where(node => node.IsReady)
            .OrderByDescending(node => context.Usage.Nodes.GetValueOrDefault(node.Id)?.Report.MemoryShortage)
            .Select(node => MemoryVictims.Choose(context, node) is { } evicted
                ? Transaction.Of(Change.Precondition(state.Cluster!), Change.Precondition(node), Change.Update(evicted))
                : null)
            .FirstOrDefault(transaction => transaction is not null);
        return new(eviction is null ? [] : [eviction], requeueAt);
    }

    private static bool IsEnabled(StateSnapshot state) => MemoryPressure.EvictsTasks(state.Cluster?.Spec);
}
