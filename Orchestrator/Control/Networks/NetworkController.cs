namespace Orchestrator.Control.Networks;

/// <summary>Grows networks before they run out of addresses.</summary>
public sealed class NetworkController : IController
{
    /// <summary>Counting addresses scans all allocations, so a burst of changes is checked only this often.</summary>
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);

    private DateTimeOffset _countedAt;

    public string Name => "networks";

    public TableSet Watches { get; } =
        new(Table.Networks, Table.Nodes, Table.Services, Table.Tasks, Table.Containers);

    /// <summary>One key for all networks: they take their subnets from the same pools.</summary>
    public IEnumerable<string> KeysOf(StateChange change, StateSnapshot before)
    {
        var after = change.Snapshot;
        return ReferenceEquals(after.IndexEntries, before.IndexEntries)
            && ReferenceEquals(after.Networks, before.Networks) && ReferenceEquals(after.Nodes, before.Nodes)
            && after.Format == before.Format ? [] : [Name];
    }

    public ControllerDecision Decide(ReconcileContext context, string key)
    {
        if (context.Now >= _countedAt && context.Now < _countedAt + Interval)
            return new ControllerDecision([], _countedAt + Interval);
        _countedAt = context.Now;
        var changes = NetworkGrowth.Of(context.State, context.State.Networks.Values);
        return new ControllerDecision(changes.IsEmpty ? [] : [new Transaction { Changes = changes }], null);
    }
}
