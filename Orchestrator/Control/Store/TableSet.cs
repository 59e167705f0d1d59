namespace Orchestrator.Control.Store;

/// <summary>The tables that a watcher subscribes to.</summary>
public sealed class TableSet
{
    private readonly bool[] _contains = new bool[StoredKinds.All.Length];

    public TableSet(params ReadOnlySpan<Table> tables)
    {
        foreach (var table in tables)
            _contains[(int)table] = true;
    }

    /// <summary>The change without the keys of other tables.</summary>
    public StateChange Filter(StateChange change) => change.Keys is { } keys && !keys.All(Contains)
        ? change with { Keys = keys.Where(Contains).ToImmutableArray() }
        : change;

    public bool IsAffectedBy(StateChange change) => change.Keys is not { } keys || keys.Any(Contains);

    private bool Contains(ChangedKey key) => _contains[(int)key.Table];
}
