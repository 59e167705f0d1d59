using System.Threading.Channels;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>A deduplicated queue of changed containers. If there are too many, it requests a full resync.</summary>
internal sealed class ChangeHints
{
    /// <summary>Above this count, a full resync is cheaper.</summary>
    private const int MaxContainers = 1000;

    private readonly Lock _lock = new();

    /// <summary>Holds at most one item, which signals pending changes.</summary>
    private readonly Channel<bool> _signal = Channel.CreateBounded<bool>(
        new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite, SingleReader = true });

    private HashSet<string> _changed = new(StringComparer.Ordinal);
    private bool _all;

    public void Add(string containerId)
    {
        lock (_lock)
        {
            if (!_all)
                _changed.Add(containerId);
            if (_changed.Count > MaxContainers)
                MarkAll();
        }
        _signal.Writer.TryWrite(true);
    }

    public void AddAll()
    {
        lock (_lock)
            MarkAll();
        _signal.Writer.TryWrite(true);
    }

    public async Task<IReadOnlyCollection<RuntimeEvent>> TakeAsync(CancellationToken ct)
    {
        await _signal.Reader.ReadAsync(ct);
        lock (_lock)
        {
            var changed = _changed;
            var all = _all;
            _changed = new HashSet<string>(StringComparer.Ordinal);
            _all = false;
            return all ? [new RuntimeEvent(null)] : [.. changed.Select(id => new RuntimeEvent(id))];
        }
    }

    private void MarkAll()
    {
        _all = true;
        _changed.Clear();
    }
}
