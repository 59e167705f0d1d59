namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>An async lock per key. An entry exists only while its lock is held or awaited.</summary>
internal sealed class KeyedLock
{
    private readonly Dictionary<string, KeyQueue> _entries = new(StringComparer.Ordinal);

    /// <summary>Acquires the key's lock. Dispose the result to release it.</summary>
    public async Task<Pass> EnterAsync(string key, CancellationToken ct)
    {
        var entry = AddHolder(key);
        try
        {
            await entry.Turn.WaitAsync(ct);
        }
        catch
        {
            Release(key, entry);
            throw;
        }
        return new Pass(this, key, entry);
    }

    private KeyQueue AddHolder(string key)
    {
        lock (_entries)
        {
            if (!_entries.TryGetValue(key, out var entry))
                _entries[key] = entry = new KeyQueue();
            entry.Holders++;
            return entry;
        }
    }

    private void Release(string key, KeyQueue entry)
    {
        lock (_entries)
        {
            if (--entry.Holders > 0)
                return;
            _entries.Remove(key);
        }
        entry.Turn.Dispose();
    }

    internal sealed class KeyQueue
    {
        public SemaphoreSlim Turn { get; } = new(1, 1);

        public int Holders { get; set; }

        public object? Left { get; set; }
    }

    internal sealed class Pass(KeyedLock gate, string key, KeyQueue entry) : IDisposable
    {
        /// <summary>A value that the lock holder leaves for the waiters.</summary>
        public object? Left
        {
            get => entry.Left;
            set => entry.Left = value;
        }

        public void Dispose()
        {
            entry.Turn.Release();
            gate.Release(key, entry);
        }
    }
}
