using System.Globalization;
using Microsoft.Extensions.Logging;
using Orchestrator.Control.Store;

namespace Orchestrator.Manager.Leader.Webhooks;

/// <summary>Sends heartbeats to external monitors, which alert when they stop. Runs on the leader.</summary>
internal sealed partial class HeartbeatLoop(HookContext context, ILogger logger)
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

    private async Task<NextStep> StepAsync(CancellationToken ct)
    {
        foreach (var (id, ended) in _loops.Where(pair => pair.Value.IsCompleted).ToList())
        {
            _loops.Remove(id);
            await ended;
        }
        foreach (var hook in context.Store.Current.Hooks.Values)
            if (hook.Heartbeat is { } interval && !_loops.ContainsKey(hook.Id))
                _loops[hook.Id] = CallAsync(hook, interval, ct);
        return new(OnChange: Inputs.IsAffectedBy, OnEnd: _loops.Values);
    }

    /// <summary>Runs until the webhook is removed.</summary>
    private async Task CallAsync(Hook hook, TimeSpan interval, CancellationToken ct)
    {
        while (context.Store.Current.Hooks.ContainsKey(hook.Key))
        {
            var start = context.Time.GetTimestamp();
            var error = await TryCallAsync(hook, ct);
            if (error.Length > 0)
                LogFailed(logger, hook.Name, error);
            await RecordAsync(hook.Key, error, ct);
            var pause = error.Length > 0 && RetryDelay < interval ? RetryDelay : interval;
            var left = pause - context.Time.GetElapsedTime(start);
            await Task.Delay(left > TimeSpan.Zero ? left : TimeSpan.Zero, context.Time, ct);
        }
    }

    /// <summary>Stores the error for <c>webhook ls</c>, but only when it changes.</summary>
    private async Task RecordAsync(string id, string error, CancellationToken ct)
    {
        if (context.Store.Current.Hooks.GetValueOrDefault(id) is not { } hook
            || (hook.Progress.Blocking?.Error ?? "") == error)
            return;
        var now = context.Time.GetUtcNow();
        var failure = error.Length == 0 ? null : new HookDelivery
        {
            Event = "cluster.heartbeat", Attempts = 1, FirstAttempt = now, LastAttempt = now, Error = error,
        };
        try
        {
            var changed = hook with { Progress = hook.Progress with { Blocking = failure } };
            await context.Proposer.ProposeAsync(Transaction.Of(Change.Update(changed)), ct);
        }
        catch (ProposalException)
        {
            // The next call retries.
        }
    }

    /// <returns>empty on success</returns>
    private async Task<string> TryCallAsync(Hook hook, CancellationToken ct)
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
        return (await context.Sender.SendAsync(hook, HookMessage.Of(heartbeat, cluster, id), ct)).Error;
    }

    [LoggerMessage(LogLevel.Warning, "the heartbeat of webhook {Name} was not delivered: {Error}")]
    private static partial void LogFailed(ILogger logger, string name, string error);
}
