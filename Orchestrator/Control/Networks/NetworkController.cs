using Orchestrator.Core.Primitives.Collections;

namespace Orchestrator.Control.Networks;

/// <summary>Grows networks before they run out of addresses, and ends a cluster's exemption from encryption.</summary>
public sealed class NetworkController : IController
{
    /// <summary>A count scans a network's addresses, so a burst of changes is checked only this often.</summary>
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);

    private DateTimeOffset _countedAt;
    private SortedMap<string> _countedIndex = SortedMap<string>.Empty;

    /// <summary>The networks that were due to grow at the last count. Others need a new address to become so.</summary>
    private ImmutableArray<SwarmNetwork> _due = [];

    public string Name => "networks";

    public TableSet Watches { get; } =
        new(Table.Networks, Table.Nodes, Table.Services, Table.Tasks, Table.Containers, Table.Clusters);

    /// <summary>One key for all networks: they take their subnets from the same pools.</summary>
    public IEnumerable<string> KeysOf(StateChange change, StateSnapshot before)
    {
        var after = change.Snapshot;
        return ReferenceEquals(after.IndexEntries, before.IndexEntries)
            && ReferenceEquals(after.Networks, before.Networks) && ReferenceEquals(after.Nodes, before.Nodes)
            && after.Cluster?.HadPlainOverlay == before.Cluster?.HadPlainOverlay
            ? []
            : [Name];
    }

    public ControllerDecision Decide(ReconcileContext context, string key)
    {
        if (context.Now >= _countedAt && context.Now < _countedAt + Interval)
            return new ControllerDecision([], _countedAt + Interval);
        var state = context.State;
        if (PlainOverlay.EndExemption(state) is { } end) // alone, because growth may change the cluster's record too
            return new ControllerDecision([Transaction.Of(end)], context.Now + Interval);
        _countedAt = context.Now;
        var changed = MapDifference.Between(_countedIndex, state.IndexEntries)
            .Select(entry => IndexKey.NetworkOf(entry.Key)).OfType<NetworkId>();
        _due =
        [
            .. _due.Select(network => network.Id).Union(changed).Select(state.Network).OfType<SwarmNetwork>()
                .Where(network => NetworkGrowth.IsDue(state, network)),
        ];
        _countedIndex = state.IndexEntries;
        var changes = NetworkGrowth.Of(state, _due);
        return new ControllerDecision(changes.IsEmpty ? [] : [new Transaction { Changes = changes }], null);
    }
}
