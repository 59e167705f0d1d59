namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>A deduplicated queue of changed containers. If there are too many, it requests a full resync.</summary>
/// <param name="maxContainers">above this count, a full resync is cheaper</param>
internal sealed class ChangeHints(int maxContainers = 1000)
{
    private readonly Lock _lock = new();
    private readonly Signal _signal = new(TimeProvider.System);
    private readonly HashSet<string> _changed = new(StringComparer.Ordinal);
    private bool _all;

    /// <param name="containerId">null for all containers</param>
    public void Add(string? containerId)
    {
        lock (_lock)
        {
            if (containerId is not null && !_all)
                _changed.Add(containerId);
            _all |= containerId is null || _changed.Count > maxContainers;
        }
        Wake();
    }

    public void AddAll() => Add(null);

    /// <summary>Makes <see cref="TakeAsync"/> return, even without a change.</summary>
    public void Wake() => _signal.Set();

    public async Task<IReadOnlyCollection<RuntimeEvent>> TakeAsync(CancellationToken ct)
    {
        await _signal.WaitAsync(ct);
        lock (_lock)
        {
            RuntimeEvent[] hints = _all ? [new RuntimeEvent(null)] : [.. _changed.Select(id => new RuntimeEvent(id))];
            _changed.Clear();
            _all = false;
            return hints;
        }
    }
}
