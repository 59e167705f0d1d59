namespace Orchestrator.Control;

/// <summary>One controller's work queue. The caller supplies monotonic time and each decision's outcome.</summary>
public sealed class ControllerQueue(IController controller, Func<double> random)
{
    /// <summary>Caps each wait: timers are limited to a few weeks, and the wall clock may be changed.</summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromMinutes(1);

    /// <summary>A conflict is retried quickly, while a permanently rejected decision costs little.</summary>
    private static readonly Backoff Retry = new(TimeSpan.FromMilliseconds(20), TimeSpan.FromSeconds(10));

    private readonly WorkQueue<string> _queue = new();
    private readonly Dictionary<string, int> _rejections = new(StringComparer.Ordinal);
    private StateSnapshot _before = StateSnapshot.Empty;

    /// <summary>When the next key is due without any state change; null if none is queued.</summary>
    public DateTimeOffset? NextDue => _queue.NextDue;

    public void OnChange(StateChange change, DateTimeOffset now)
    {
        var watched = controller.Watches.Filter(change);
        if (watched.Keys is not { IsEmpty: true })
            foreach (var key in controller.KeysOf(watched, _before))
                _queue.Add(key, now);
        _before = change.Snapshot;
    }

    /// <inheritdoc cref="IController.Request"/>
    public void Request(string key, DateTimeOffset now)
    {
        controller.Request(key);
        _queue.Add(key, now);
    }

    public IReadOnlyList<string> TakeDue(DateTimeOffset now) => _queue.TakeDue(now);

    /// <param name="context">carries wall-clock time, like the timestamps in the state</param>
    /// <param name="now">monotonic time</param>
    public ImmutableArray<Transaction> Decide(ReconcileContext context, string key, DateTimeOffset now)
    {
        var decision = controller.Decide(context, key);
        if (decision.RequeueAt is { } requeueAt)
            _queue.Add(key, DueAt(requeueAt - context.Now, now));
        return decision.Parts;
    }

    /// <param name="rejected">the keys whose decisions were not fully applied; they are retried</param>
    /// <param name="now">monotonic time</param>
    public void Complete(IReadOnlyList<string> decided, IReadOnlyList<string> rejected, DateTimeOffset now)
    {
        foreach (var key in decided.Except(rejected, StringComparer.Ordinal))
            _rejections.Remove(key);
        foreach (var key in rejected)
        {
            var consecutive = _rejections[key] = _rejections.GetValueOrDefault(key) + 1;
            _queue.Add(key, DueAt(Retry.Delay(consecutive, random()), now));
        }
    }

    private static DateTimeOffset DueAt(TimeSpan wait, DateTimeOffset now) =>
        now + (wait < MaxWait ? wait : MaxWait);
}
