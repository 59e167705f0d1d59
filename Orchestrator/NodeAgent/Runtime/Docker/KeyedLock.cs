namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>An async lock per key. An entry exists only while its lock is held or awaited.</summary>
internal sealed class KeyedLock
{
    private readonly Dictionary<string, Entry> _entries = new(StringComparer.Ordinal);

    public async Task<Handle> EnterAsync(string key, CancellationToken ct)
    {
        var entry = AddReference(key);
        try
        {
            await entry.Semaphore.WaitAsync(ct);
        }
        catch
        {
            Release(key, entry);
            throw;
        }
        return new Handle(this, key, entry);
    }

    private Entry AddReference(string key)
    {
        lock (_entries)
        {
            if (!_entries.TryGetValue(key, out var entry))
                _entries[key] = entry = new Entry();
            entry.References++;
            return entry;
        }
    }

    private void Release(string key, Entry entry)
    {
        lock (_entries)
        {
            if (--entry.References > 0)
                return;
            _entries.Remove(key);
        }
        entry.Semaphore.Dispose();
    }

    internal sealed class Entry
    {
        public SemaphoreSlim Semaphore { get; } = new(1, 1);

        public int References { get; set; }

        public object? Result { get; set; }
    }

    internal sealed class Handle(KeyedLock owner, string key, Entry entry) : IDisposable
    {
        /// <summary>A value that the lock holder leaves for the waiters.</summary>
        public object? Result
        {
            get => entry.Result;
            set => entry.Result = value;
        }

        public void Dispose()
        {
            entry.Semaphore.Release();
            owner.Release(key, entry);
        }
    }
}
