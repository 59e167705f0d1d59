using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using System.Threading.Channels;

namespace Orchestrator.NodeAgent.Runtime.Processes;

/// <summary>Reports changed tasks through inotify on marker files. A periodic sweep catches dropped events.</summary>
internal sealed class ChangeFeed(string root, TimeProvider time)
{
    private const int MaxPending = 1024;
    private readonly ConcurrentDictionary<Subscription, byte> _subscriptions = [];

    /// <summary>Reports a change that writes no marker file, such as a health change.</summary>
    internal void Notify(string taskId)
    {
        foreach (var subscription in _subscriptions.Keys)
            subscription.Add(taskId);
    }

    /// <param name="sweep">returns the tasks whose state changed since the previous sweep</param>
    internal async IAsyncEnumerable<RuntimeEvent> WatchAsync(
        TimeSpan period, Func<IEnumerable<string>> sweep, [EnumeratorCancellation] CancellationToken ct)
    {
        var markers = TaskDirectory.MarkerDirectory(root);
        Directory.CreateDirectory(markers);
        using var watcher =
            new FileSystemWatcher(markers) { NotifyFilter = NotifyFilters.FileName | NotifyFilters.LastWrite };
        var subscription = new Subscription();
        watcher.Created += (_, e) => subscription.Add(e.Name);
        watcher.Changed += (_, e) => subscription.Add(e.Name);
        watcher.Deleted += (_, e) => subscription.Add(e.Name);
        watcher.Error += (_, _) => subscription.Add(null);
        using var timer = time.CreateTimer(_ => subscription.Tick(), null, period, period);
        _subscriptions.TryAdd(subscription, 0);
        try
        {
            TryEnable(watcher);
            // A full resync covers the changes before the subscription.
            yield return new RuntimeEvent(null);
            while (true)
                foreach (var change in await subscription.TakeAsync(sweep, ct))
                    yield return new RuntimeEvent(change);
        }
        finally
        {
            _subscriptions.TryRemove(subscription, out _);
        }
    }

    /// <summary>If the host has no inotify instances left, the sweep finds changes a few seconds later.</summary>
    private static void TryEnable(FileSystemWatcher watcher)
    {
        try
        {
            watcher.EnableRaisingEvents = true;
        }
        catch (IOException)
        {
            watcher.EnableRaisingEvents = false;
        }
    }

    /// <summary>One reader's coalesced changes. An overflow triggers a full resync.</summary>
    private sealed class Subscription
    {
        private readonly Lock _lock = new();
        private readonly HashSet<string> _changed = new(StringComparer.Ordinal);
        private readonly Channel<bool> _wake = Channel.CreateBounded<bool>(
            new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite });

        private bool _all;
        private bool _sweep;

        internal void Add(string? taskId)
        {
            lock (_lock)
            {
                if (taskId is null || _changed.Count >= MaxPending)
                    _all = true;
                else
                    _changed.Add(taskId);
            }
            _wake.Writer.TryWrite(true);
        }

        internal void Tick()
        {
            lock (_lock)
                _sweep = true;
            _wake.Writer.TryWrite(true);
        }

        internal async Task<IReadOnlyCollection<string?>> TakeAsync(
            Func<IEnumerable<string>> sweep, CancellationToken ct)
        {
            await _wake.Reader.ReadAsync(ct);
            HashSet<string?> changed;
            bool due;
            lock (_lock)
            {
                changed = _all ? [null] : [.. _changed];
                due = _sweep;
                _changed.Clear();
                _all = _sweep = false;
            }
            if (due)
                changed.UnionWith(sweep());
            return changed;
        }
    }
}
