using Orchestrator.Control.Store;

namespace Orchestrator.Control;

/// <summary>
/// What one controller has to look at, and when. Whoever drives it says how late it is, by a clock that nobody sets,
/// and what became of its decisions.
/// </summary>
internal sealed class ControllerAgenda(IController controller, Func<double> chance)
{
    /// <summary>A timer holds some weeks only, and the host's clock may be set: look again this often.</summary>
    private static readonly TimeSpan LongestWait = TimeSpan.FromMinutes(1);

    /// <summary>A decision that was overtaken is made again soon; one that is refused for ever costs little.</summary>
    private static readonly Backoff Retry = new(TimeSpan.FromMilliseconds(20), TimeSpan.FromSeconds(10));

    private readonly WorkQueue<string> _queue = new();
    private readonly Dictionary<string, int> _refusals = new(StringComparer.Ordinal);
    private StateSnapshot _before = StateSnapshot.Empty;

    /// <summary>When there is something to look at though nothing changes; null when there is not.</summary>
    public DateTimeOffset? NextDue => _queue.NextDue;

    public void Follow(StateChange change, DateTimeOffset now)
    {
        var watched = controller.Watches.Filter(change);
        if (watched.Keys is not { IsEmpty: true } || change.Snapshot.Level != _before.Level)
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

    /// <param name="context">its time is that of the host, which the state's moments are of</param>
    /// <param name="key">one that was due</param>
    /// <param name="now">by the agenda's own clock</param>
    public ImmutableArray<Transaction> Decide(ReconcileContext context, string key, DateTimeOffset now)
    {
        var decision = controller.Decide(context, key);
        if (decision.WakeAt is { } wakeAt)
            _queue.Add(key, DueAt(wakeAt - context.Now, now));
        return decision.Parts;
    }

    /// <param name="decided">keys that were due</param>
    /// <param name="refused">those of them whose decisions have had no effect, or not all: they are made again</param>
    /// <param name="now">by the agenda's own clock</param>
    public void Settle(IReadOnlyList<string> decided, IReadOnlyList<string> refused, DateTimeOffset now)
    {
        foreach (var key in decided.Except(refused, StringComparer.Ordinal))
            _refusals.Remove(key);
        foreach (var key in refused)
        {
            var inARow = _refusals[key] = _refusals.GetValueOrDefault(key) + 1;
            _queue.Add(key, DueAt(Retry.Delay(inARow, chance()), now));
        }
    }

    private static DateTimeOffset DueAt(TimeSpan wait, DateTimeOffset now) =>
        now + (wait < LongestWait ? wait : LongestWait);
}
