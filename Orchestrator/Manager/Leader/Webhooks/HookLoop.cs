using Microsoft.Extensions.Logging;

namespace Orchestrator.Manager.Leader.Webhooks;

/// <summary>Delivers cluster events to webhooks on the leader. No webhook waits for another.</summary>
internal sealed class HookLoop(WebhookContext context, ILogger logger)
{
    private readonly SortedDictionary<string, WebhookWorker> _workers = new(StringComparer.Ordinal);
    private readonly Dictionary<string, Task> _batches = new(StringComparer.Ordinal);

    public async Task RunAsync(CancellationToken ct)
    {
        try
        {
            await new WatchLoop("webhooks", context.Store, context.Time, logger).RunAsync(StepAsync, ct);
        }
        finally
        {
            // A worker must not be disposed during its batch.
            await Task.WhenAll(_batches.Values).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await Task.WhenAll(_workers.Values.Select(worker => worker.DisposeAsync().AsTask()));
        }
    }

    private async Task<Requeue> StepAsync(CancellationToken ct)
    {
        foreach (var (id, batch) in _batches.Where(pair => pair.Value.IsCompleted).ToArray())
        {
            _batches.Remove(id);
            await batch;
        }
        var state = context.Store.Current;
        foreach (var (id, removed) in _workers.Where(pair => !state.EventWebhooks.ContainsKey(pair.Key)).ToArray())
            if (!_batches.ContainsKey(id) && _workers.Remove(id))
                await removed.DisposeAsync();
        StartBatches(state, ct);
        var due = _workers.Where(worker => !_batches.ContainsKey(worker.Key)).Select(worker => worker.Value.Due).Min();
        return new(
            due - context.Time.GetUtcNow(), change => _workers.Count > 0 || !change.Snapshot.EventWebhooks.IsEmpty,
            _batches.Values);
    }

    private void StartBatches(StateSnapshot state, CancellationToken ct)
    {
        foreach (var webhook in state.EventWebhooks.Values)
        {
            if (webhook.Heartbeat is not null || _batches.ContainsKey(webhook.Key))
                continue; // a heartbeat webhook gets no events, and each webhook has one batch in flight
            if (!_workers.TryGetValue(webhook.Key, out var worker))
                _workers[webhook.Key] = worker = new WebhookWorker(context);
            if (worker.HasWork(webhook, state))
                _batches[webhook.Key] = worker.RunBatchAsync(webhook, state, ct);
        }
    }
}
