using System.Globalization;
using Microsoft.Extensions.Logging;

namespace Orchestrator.Manager.Leader.Webhooks;

/// <summary>Sends heartbeats to external monitors, which alert when they stop. Runs on the leader.</summary>
internal sealed partial class HeartbeatLoop(WebhookContext context, ILogger logger)
{
    private static readonly TableSet Inputs = new(Table.Hooks);

    /// <summary>Retries a failed call early, so that one lost request does not raise an alert.</summary>
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(10);

    private readonly Dictionary<HookId, Task> _loops = [];

    public async Task RunAsync(CancellationToken ct)
    {
        try
        {
            await new WatchLoop("heartbeats", context.Store, context.Time, logger).RunAsync(StepAsync, ct);
        }
        finally
        {
            await Task.WhenAll(_loops.Values).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task<Requeue> StepAsync(CancellationToken ct)
    {
        foreach (var (id, ended) in _loops.Where(pair => pair.Value.IsCompleted).ToList())
        {
            _loops.Remove(id);
            await ended;
        }
        foreach (var webhook in context.Store.Current.EventWebhooks.Values)
            if (webhook.Heartbeat is { } interval && !_loops.ContainsKey(webhook.Id))
                _loops[webhook.Id] = CallAsync(webhook, interval, ct);
        return new(OnChange: Inputs.IsAffectedBy, OnCompletion: _loops.Values);
    }

    private async Task CallAsync(EventWebhook webhook, TimeSpan interval, CancellationToken ct)
    {
        while (context.Store.Current.EventWebhooks.ContainsKey(webhook.Key))
        {
            var start = context.Time.GetTimestamp();
            var error = await TryCallAsync(webhook, ct);
            if (error.Length > 0)
                LogFailed(logger, webhook.Name, error);
            await RecordAsync(webhook.Key, error, ct);
            var pause = error.Length > 0 && RetryDelay < interval ? RetryDelay : interval;
            var left = pause - context.Time.GetElapsedTime(start);
            await Task.Delay(TimeSpans.Max(left, TimeSpan.Zero), context.Time, ct);
        }
    }

    /// <summary>Stores the error for <c>webhook ls</c>, but only when it changes.</summary>
    private async Task RecordAsync(string id, string error, CancellationToken ct)
    {
        if (context.Store.Current.EventWebhooks.GetValueOrDefault(id) is not { } webhook
            || (webhook.Progress.Blocking?.Error ?? "") == error)
            return;
        var now = context.Time.GetUtcNow();
        var failure = error.Length == 0 ? null : new WebhookDelivery
        {
            Event = "cluster.heartbeat", Attempts = 1, FirstAttempt = now, LastAttempt = now, Error = error,
        };
        try
        {
            var changed = webhook with { Progress = webhook.Progress with { Blocking = failure } };
            await context.Proposer.ProposeAsync(Transaction.Of(Change.Update(changed)), ct);
        }
        catch (ProposalException)
        {
            // The next call retries.
        }
    }

    /// <returns>empty on success</returns>
    private async Task<string> TryCallAsync(EventWebhook webhook, CancellationToken ct)
    {
        try
        {
            await context.Proposer.ReadBarrierAsync(ct); // a leader without a quorum must send no heartbeat
        }
        catch (ProposalException e)
        {
            return e.Message;
        }
        var (state, now) = (context.Store.Current, context.Time.GetUtcNow());
        var cluster = state.Cluster!.Id;
        var heartbeat = new ClusterEvent
        {
            Cursor = EventCursor.After(state.Index), At = now, Type = "cluster", Action = "heartbeat",
            Subject = cluster.Value,
        };
        var id = string.Create(CultureInfo.InvariantCulture, $"heartbeat-{now.ToUnixTimeMilliseconds()}");
        return (await context.Sender.SendAsync(webhook, WebhookMessage.Of(heartbeat, cluster, id), ct)).Error;
    }

    [LoggerMessage(LogLevel.Warning, "the heartbeat of webhook {Name} was not delivered: {Error}")]
    private static partial void LogFailed(ILogger logger, string name, string error);
}
