using Orchestrator.Primitives;
using Orchestrator.Store;

namespace Orchestrator.Hooks;

/// <summary>
/// Tells addresses outside what happens in the cluster, as long as this manager leads. No hook waits for another.
/// </summary>
internal sealed class HookLoop(HookContext context)
{
    private readonly SortedDictionary<string, HookLine> _lines = new(StringComparer.Ordinal);
    private readonly Dictionary<string, Task> _turns = new(StringComparer.Ordinal);

    /// <summary>Until cancelled.</summary>
    public async Task RunAsync(CancellationToken ct)
    {
        using var life = CancellationTokenSource.CreateLinkedTokenSource(ct);
        await using var watch = context.Store.WatchAsync(after: 0, life.Token).GetAsyncEnumerator(life.Token);
        var next = watch.MoveNextAsync().AsTask();
        try
        {
            while (true)
            {
                if (next.IsCompleted)
                {
                    await next;
                    next = watch.MoveNextAsync().AsTask();
                }
                await EndTurnsAsync();
                var state = context.Store.Current;
                await CloseRemovedAsync(state);
                BeginTurns(state, life.Token);
                await AnythingAsync(next, ct);
            }
        }
        finally
        {
            // An enumerator that still moves must not be disposed, nor what a turn works with.
            await life.CancelAsync();
            await Task.WhenAll([next, .. _turns.Values]).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await Task.WhenAll(_lines.Values.Select(line => line.DisposeAsync().AsTask()));
        }
    }

    private async Task EndTurnsAsync()
    {
        foreach (var (id, turn) in _turns.Where(turn => turn.Value.IsCompleted).ToArray())
        {
            _turns.Remove(id);
            await turn;
        }
    }

    private async Task CloseRemovedAsync(StateSnapshot state)
    {
        foreach (var (id, line) in _lines.Where(line => !state.Hooks.ContainsKey(line.Key)).ToArray())
            if (!_turns.ContainsKey(id) && _lines.Remove(id))
                await line.DisposeAsync();
    }

    private void BeginTurns(StateSnapshot state, CancellationToken ct)
    {
        foreach (var hook in state.Hooks.Values)
        {
            if (_turns.ContainsKey(hook.Key))
                continue;
            if (!_lines.TryGetValue(hook.Key, out var line))
                _lines[hook.Key] = line = new HookLine(context);
            if (line.HasWork(hook, state))
                _turns[hook.Key] = line.TakeTurnAsync(hook, state, ct);
        }
    }

    /// <summary>Until the state changes, a turn ends, or a hook that has none is due.</summary>
    private async Task AnythingAsync(Task next, CancellationToken ct)
    {
        if (_lines.Count == 0)
        {
            await next;
            return;
        }
        using var timer = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var due = _lines.Where(line => !_turns.ContainsKey(line.Key)).Select(line => line.Value.Due).Min();
        Task[] all = due is { } at ? [next, .. _turns.Values, WaitAsync(at, timer.Token)] : [next, .. _turns.Values];
        await Task.WhenAny(all);
        await timer.CancelAsync();
        ct.ThrowIfCancellationRequested();
    }

    private async Task WaitAsync(DateTimeOffset until, CancellationToken ct)
    {
        var wait = until - context.Time.GetUtcNow();
        if (wait > TimeSpan.Zero)
            await Task.Delay(LongWait.Capped(wait), context.Time, ct)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
