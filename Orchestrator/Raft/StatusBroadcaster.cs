using System.Runtime.CompilerServices;

namespace Orchestrator.Raft;

/// <summary>Publishes the node's status from its loop to other threads.</summary>
internal sealed class StatusBroadcaster(MemberStatus first)
{
    private readonly Lock _lock = new();
    private MemberStatus _current = first;
    private Leadership? _leadership;
    private TaskCompletionSource _changed = NewSource();
    private bool _closed;

    public MemberStatus Current => Volatile.Read(ref _current);

    /// <summary>Wakes watchers only if the leader, the membership or this member's leadership changed.</summary>
    public void Publish(MemberStatus status, Leadership? leadership)
    {
        TaskCompletionSource? changed = null;
        lock (_lock)
        {
            if (!status.IsSameGroupAs(_current) || leadership != _leadership)
                (changed, _changed) = (_changed, NewSource());
            _leadership = leadership;
            Volatile.Write(ref _current, status);
        }
        changed?.SetResult();
    }

    public void Close()
    {
        lock (_lock)
        {
            _closed = true;
            _leadership = null;
        }
        _changed.TrySetResult();
    }

    /// <summary>The newest status, now and after each change of leader or members. A slow reader skips some.</summary>
    public async IAsyncEnumerable<MemberStatus> WatchAsync([EnumeratorCancellation] CancellationToken ct)
    {
        while (true)
        {
            var observed = Observe();
            yield return observed.Status;
            if (observed.IsLast)
                yield break;
            await observed.Changed.WaitAsync(ct);
        }
    }

    /// <summary>Returns the current leadership or waits for the next; null when the node stops.</summary>
    public async Task<Leadership?> AwaitLeadershipAsync(CancellationToken ct)
    {
        while (true)
        {
            var observed = Observe();
            if (observed.IsLast || observed.Leadership is { Lost.IsCancellationRequested: false })
                return observed.Leadership;
            await observed.Changed.WaitAsync(ct);
        }
    }

    private Observation Observe()
    {
        lock (_lock)
            return new Observation(_current, _leadership, _changed.Task, IsLast: _closed);
    }

    private static TaskCompletionSource NewSource() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private sealed record Observation(MemberStatus Status, Leadership? Leadership, Task Changed, bool IsLast);
}
