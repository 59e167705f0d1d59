using Microsoft.Extensions.Logging;
using Orchestrator.Control.Store;

namespace Orchestrator.Manager.Leader.Webhooks;

/// <summary>
/// Delivers cluster events to webhooks while this manager is the leader. No webhook waits for another.
/// </summary>
internal sealed class HookLoop(HookContext context, ILogger logger)
{
    private readonly SortedDictionary<string, HookLine> _lines = new(StringComparer.Ordinal);
    private readonly Dictionary<string, Task> _turns = new(StringComparer.Ordinal);

    public async Task RunAsync(CancellationToken ct)
    {
        try
        {
            await new WatchLoop("webhooks", context.Store, context.Time, logger).RunAsync(StepAsync, ct);
        }
        finally
        {
            // A line must not be disposed during its turn.
            await Task.WhenAll(_turns.Values).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await Task.WhenAll(_lines.Values.Select(line => line.DisposeAsync().AsTask()));
        }
    }

    private async Task<NextStep> StepAsync(CancellationToken ct)
    {
        await EndTurnsAsync();
        var state = context.Store.Current;
        await CloseRemovedAsync(state);
        BeginTurns(state, ct);
        var due = _lines.Where(line => !_turns.ContainsKey(line.Key)).Select(line => line.Value.Due).Min();
        return new(
            due - context.Time.GetUtcNow(), change => _lines.Count > 0 || !change.Snapshot.Hooks.IsEmpty,
            _turns.Values);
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
            if (hook.Heartbeat is not null || _turns.ContainsKey(hook.Key))
                continue;
            if (!_lines.TryGetValue(hook.Key, out var line))
                _lines[hook.Key] = line = new HookLine(context);
            if (line.HasWork(hook, state))
                _turns[hook.Key] = line.TakeTurnAsync(hook, state, ct);
        }
    }
}
