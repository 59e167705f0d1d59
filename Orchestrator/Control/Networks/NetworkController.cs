using Orchestrator.Control.Store;

namespace Orchestrator.Control.Networks;

/// <summary>Grows networks before they run out of addresses.</summary>
public sealed class NetworkController : IController
{
    /// <summary>Counting addresses walks all claims, so a burst of changes is looked at only this often.</summary>
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);

    private DateTimeOffset _countedAt;

    public string Name => "networks";

    public TableSet Watches { get; } =
        new(Table.Networks, Table.Nodes, Table.Services, Table.Tasks, Table.Containers);

    /// <summary>One key for all networks: they take their subnets from the same pools.</summary>
    public IEnumerable<string> KeysOf(StateChange change, StateSnapshot before)
    {
        var now = change.Snapshot;
        return ReferenceEquals(now.Claims, before.Claims) && ReferenceEquals(now.Networks, before.Networks)
            && ReferenceEquals(now.Nodes, before.Nodes) && now.Level == before.Level ? [] : [Name];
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
