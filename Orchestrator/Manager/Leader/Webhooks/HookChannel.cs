using Orchestrator.Control.Store;
using Orchestrator.Manager.Events;

namespace Orchestrator.Manager.Leader.Webhooks;

/// <summary>Sends single events to the receiver of one webhook, in its format.</summary>
internal sealed class HookChannel(HookContext context) : IAsyncDisposable
{
    private NatsPublisher? _nats;

    public static Func<ClusterEvent, bool> FilterOf(Hook hook)
    {
        var filter = new EventFilter(FilterSet.OfPairs(hook.Filters), tasks: true);
        return evt => hook.Events.Any(pattern => EventPattern.Matches(pattern, evt))
            && (hook.Filters.IsEmpty || filter.Matches(EventMapper.Write(evt)));
    }

    public Task<HookResult> SendAsync(Hook hook, ClusterEvent evt, ClusterId cluster, CancellationToken ct) =>
        hook.Target switch
        {
            HookTarget.Http => context.Sender.SendAsync(hook, HookMessage.Of(evt, cluster), ct),
            HookTarget.Slack => context.Sender.SendAsync(hook, SlackMessage.Of(evt), ct),
            // A hook's URL and settings never change.
            HookTarget.Nats => (_nats ??= new(hook, context.Sender, context.Time)).PublishAsync(evt, cluster, ct),
            HookTarget.Plugin => EventSink.SendAsync(context, hook.PluginName, HookMessage.Of(evt, cluster), ct),
        };

    public ValueTask DisposeAsync() => _nats?.DisposeAsync() ?? ValueTask.CompletedTask;
}
