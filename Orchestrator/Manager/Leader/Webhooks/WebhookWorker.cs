using Orchestrator.Core.Plugins;

namespace Orchestrator.Manager.Leader.Webhooks;

internal sealed record WebhookContext(StateStore Store, IProposer Proposer, WebhookSender Sender, TimeProvider Time)
{
    public Randomness Randomness { get; init; } = new();

    public IPlugins Plugins { get; init; } = NoPlugins.Instance;
}

/// <summary>Delivers events to one webhook while this manager leads. Progress is stored once per batch, which keeps
/// Raft entries few and limits the duplicates that a new leader sends. While one event keeps failing, a probe sends a
/// later event, to tell a rejected event from an outage of the receiver.</summary>
internal sealed class WebhookWorker(WebhookContext context) : IAsyncDisposable
{
    private const int MaxBatchSize = 100;

    private static readonly TimeSpan MaxBatchTime = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan WriteRetryDelay = TimeSpan.FromSeconds(1);

    private readonly WebhookChannel _channel = new(context);
    private EventWebhook? _webhook;
    private EventLog? _seenEvents;
    private ProbeState _probing;
    private bool _hasUnsavedProgress;

    /// <summary>When the next batch is due even without new events; null: never.</summary>
    public DateTimeOffset? Due { get; private set; }

    public bool HasWork(EventWebhook stored, StateSnapshot state) => _webhook?.Meta.Version != stored.Meta.Version
        || !ReferenceEquals(_seenEvents, state.Events) || Due <= context.Time.GetUtcNow();

    /// <exception cref="ProposalException">the Raft log is shutting down</exception>
    public async Task RunBatchAsync(EventWebhook stored, StateSnapshot state, CancellationToken ct)
    {
        // Keep the unwritten progress, unless the webhook was modified in the meantime.
        if (_webhook?.Meta.Version != stored.Meta.Version)
            (_webhook, _probing, _hasUnsavedProgress) = (stored, ProbeState.Resuming(stored.Progress), false);
        _seenEvents = state.Events;
        // A probe must directly follow a rejected attempt, so a rejection in an earlier batch does not count.
        _probing = _probing with { FollowsRejection = false };
        var plan = new WebhookPlan(state.Events, WebhookChannel.FilterOf(stored));
        var begin = context.Time.GetTimestamp();
        for (var sent = 0; ; sent++)
        {
            var step = plan.Next(_webhook.Progress, _probing, context.Time.GetUtcNow());
            _webhook = _webhook with { Progress = step.Progress };
            Due = step.Send is null ? step.RequeueAt : context.Time.GetUtcNow();
            if (step.Send is not { } send)
                break;
            var isBatchOver = sent >= MaxBatchSize || context.Time.GetElapsedTime(begin) > MaxBatchTime;
            if (isBatchOver && send.Reason != DeliveryReason.Probe) // a probe cannot wait for the next batch
                break;
            await SendAsync(plan, send, state.Cluster!.Id, ct);
        }
        if (_hasUnsavedProgress || plan.LagsTooFar(stored.Progress)) // the event log must not drop the stored cursor
            await WriteAsync(_webhook, ct);
    }

    /// <summary>Must not be called during a batch.</summary>
    public ValueTask DisposeAsync() => _channel.DisposeAsync();

    private async Task SendAsync(WebhookPlan plan, WebhookSend send, ClusterId cluster, CancellationToken ct)
    {
        var result = await _channel.SendAsync(_webhook!, send.Event, cluster, ct);
        var now = context.Time.GetUtcNow();
        _probing = _probing.AfterAttempt(send, result, now);
        var progress = plan.AfterAttempt(_webhook!.Progress, send, result, now, context.Randomness.Next());
        _hasUnsavedProgress |= !ReferenceEquals(progress, _webhook.Progress); // a failed probe changes nothing
        _webhook = _webhook with { Progress = progress };
    }

    private async Task WriteAsync(EventWebhook webhook, CancellationToken ct)
    {
        try
        {
            var applied = await context.Proposer.ProposeAsync(Transaction.Of(Change.Update(webhook)), ct);
            // A rejection means that the webhook was modified or removed; the stored version wins.
            _webhook = applied.Accepted ? webhook with { Meta = webhook.Meta with { Version = applied.Index } } : null;
            _hasUnsavedProgress = false;
        }
        catch (ProposalException e) when (e.Failure != ProposalFailure.ShuttingDown)
        {
            Due = context.Time.GetUtcNow() + WriteRetryDelay;
        }
    }
}
