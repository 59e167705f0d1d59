using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Orchestrator.NodeAgent.Runtime.Docker;

namespace Orchestrator.NodeAgent.Runtime.Processes;

/// <summary>Reports changed tasks through inotify on marker files. A periodic sweep catches dropped events.</summary>
internal sealed class ChangeFeed(string root, TimeProvider time)
{
    private const int MaxPending = 1024;
    private readonly ConcurrentDictionary<ChangeHints, byte> _subscriptions = [];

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
        var subscription = new ChangeHints(MaxPending);
        watcher.Created += (_, e) => subscription.Add(e.Name);
        watcher.Changed += (_, e) => subscription.Add(e.Name);
        watcher.Deleted += (_, e) => subscription.Add(e.Name);
        watcher.Error += (_, _) => subscription.AddAll();
        var isSweepDue = false;
        using var timer = time.CreateTimer(_ => RequestSweep(), null, period, period);
        _subscriptions.TryAdd(subscription, 0);
        try
        {
            TryEnable(watcher);
            // A full resync covers the changes before the subscription.
            yield return new RuntimeEvent(null);
            while (true)
            {
                var changes = await subscription.TakeAsync(ct);
                var swept = Interlocked.Exchange(ref isSweepDue, false) ? sweep() : [];
                foreach (var change in changes.Union(swept.Select(id => new RuntimeEvent(id))))
                    yield return change;
            }
        }
        finally
        {
            _subscriptions.TryRemove(subscription, out _);
        }

        void RequestSweep()
        {
            Volatile.Write(ref isSweepDue, true);
            subscription.Wake();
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
}
