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

    public StateChange Filter(StateChange change)
    {
        if (change.Keys is not { } keys)
            return change;
        var count = 0;
        foreach (var key in keys)
            count += Contains(key) ? 1 : 0;
        if (count == keys.Length)
            return change;
        var kept = ImmutableArray.CreateBuilder<ChangedKey>(count);
        foreach (var key in keys)
            if (Contains(key))
                kept.Add(key);
        return change with { Keys = kept.MoveToImmutable() };
    }

    public bool IsAffectedBy(StateChange change) => change.Keys is not { } keys || keys.Any(Contains);

    private bool Contains(ChangedKey key) => _contains[(int)key.Table];
}
