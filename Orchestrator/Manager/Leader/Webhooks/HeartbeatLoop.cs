using System.Globalization;
using Microsoft.Extensions.Logging;
using Orchestrator.Control.Store;

namespace Orchestrator.Manager.Leader.Webhooks;

/// <summary>Calls outside monitors, which raise an alarm when the calls stop. Runs on the leader.</summary>
internal sealed partial class HeartbeatLoop(HookContext context, ILogger logger)
{
    private static readonly TableSet Inputs = new(Table.Hooks);

    /// <summary>For a call that has failed. One lost request should not raise an alarm.</summary>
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

    /// <summary>Until the webhook is removed.</summary>
    private async Task CallAsync(Hook hook, TimeSpan interval, CancellationToken ct)
    {
        while (context.Store.Current.Hooks.ContainsKey(hook.Key))
        {
            var start = context.Time.GetTimestamp();
            var error = await TryCallAsync(hook, ct);
            if (error.Length > 0)
                LogFailed(logger, hook.Name, error);
            var pause = error.Length > 0 && RetryDelay < interval ? RetryDelay : interval;
            var left = pause - context.Time.GetElapsedTime(start);
            await Task.Delay(left > TimeSpan.Zero ? left : TimeSpan.Zero, context.Time, ct);
        }
    }

    /// <returns>empty on success</returns>
    private async Task<string> TryCallAsync(Hook hook, CancellationToken ct)
    {
        try
        {
            await context.Proposer.ReadBarrierAsync(ct); // a leader without a quorum must fall silent
        }
        catch (ProposalException e)
        {
            return e.Message;
        }
        var (state, now) = (context.Store.Current, context.Time.GetUtcNow());
        var cluster = state.Cluster!.Id;
        var heartbeat = new ClusterEvent
        {
            Place = EventPlace.Behind(state.Index), At = now, Type = "cluster", Action = "heartbeat",
            Subject = cluster.Value,
        };
        var id = string.Create(CultureInfo.InvariantCulture, $"heartbeat-{now.ToUnixTimeMilliseconds()}");
        return (await context.Sender.SendAsync(hook, HookMessage.Of(heartbeat, cluster, id), ct)).Error;
    }

    [LoggerMessage(LogLevel.Warning, "the heartbeat of webhook {Name} was not delivered: {Error}")]
    private static partial void LogFailed(ILogger logger, string name, string error);
}
