using System.Threading.Channels;
using Microsoft.Extensions.Logging;
using Orchestrator.Control;
using Orchestrator.Control.Usage;

namespace Orchestrator.Manager.Leader;

public sealed record ControllerContext(
    StateStore Store, IProposer Proposer, TimeProvider Time, IdSource Ids, Func<double> Random)
{
    public Func<UsageSnapshot> Usage { get; init; } = static () => UsageSnapshot.Empty;

    public Func<NodeReports> Reports { get; init; } = static () => NodeReports.Assumed;
}

/// <summary>watch → decide → propose, for one controller, while this manager is the leader.</summary>
/// <remarks>Changes that arrive during a proposal are batched, so a burst costs only one extra round.</remarks>
public sealed partial class ControllerLoop(IController controller, ControllerContext context, ILogger logger)
{
    private const int MaxRequests = 10_000;

    private static readonly TimeSpan BarrierRetryDelay = TimeSpan.FromSeconds(1);

    private readonly Channel<string> _requests = Channel.CreateBounded<string>(MaxRequests);
    private readonly ControllerQueue _queue = new(controller, context.Random);
    private readonly MonotonicClock _clock = new(context.Time);
    private readonly KeyValuePair<string, object?> _label = Instruments.Label("controller", controller.Name);

    /// <summary>Completes when there is a request, which wakes the loop.</summary>
    private Task? _requested;

    /// <summary>A proposal has failed, but may be in the log and commit later.</summary>
    private bool _hasUnknownOutcome;

    /// <summary>See <see cref="IController.Request"/>. Thread-safe; drops the request if the queue is full.</summary>
    public void Request(string key) => _requests.Writer.TryWrite(key);

    public Task RunAsync(CancellationToken ct) =>
        new WatchLoop(controller.Name, context.Store, context.Time, logger).RunAsync(StepAsync, ct);

    /// <summary>Never retried as a whole: the work queue needs every change, and backs off per key.</summary>
    private async Task<Requeue> StepAsync(CancellationToken ct)
    {
        if (_requested is { IsCompleted: true })
        {
            for (var left = _requests.Reader.Count; left > 0 && _requests.Reader.TryRead(out var key); left--)
                _queue.Request(key, _clock.Now);
            _requested = null;
        }
        _requested ??= _requests.Reader.WaitToReadAsync(ct).AsTask();
        await WorkAsync(ct);
        return new Requeue(After: _queue.NextDue - _clock.Now, OnChange, OnCompletion: [_requested]);
    }

    private bool OnChange(StateChange change)
    {
        _queue.OnChange(change, _clock.Now);
        return _queue.NextDue <= _clock.Now;
    }

    private async Task WorkAsync(CancellationToken ct)
    {
        var proposals = new List<Task<string?>>();
        var due = _queue.TakeDue(_clock.Now);
        foreach (var key in due)
        {
            var reports = context.Reports();
            var reconcile = new ReconcileContext(context.Store.Current, context.Time.GetUtcNow(), context.Ids)
            {
                Usage = context.Usage(), Reports = reports,
            };
            var begin = context.Time.GetTimestamp();
            var parts = _queue.Decide(reconcile, key, _clock.Now);
            ControllerInstruments.Decisions.Record(context.Time.GetElapsedTime(begin).TotalSeconds, _label);
            foreach (var part in parts)
                proposals.Add(ProposeAsync(key, part, ct));
            // A long run of decisions would block a thread that Raft may need.
            await Task.Yield();
        }
        var rejected = (await Task.WhenAll(proposals)).OfType<string>().Distinct(StringComparer.Ordinal).ToArray();
        while (_hasUnknownOutcome)
            _hasUnknownOutcome = !await TryWriteBarrierAsync(ct);
        _queue.Complete(due, rejected, _clock.Now);
    }

    /// <summary>Commits an empty transaction, which is applied after every earlier entry. A decision before that could
    /// repeat one that is still in the log, and create a second task in a slot. A read barrier is not enough: it waits
    /// only for the entries that are committed already.</summary>
    private async Task<bool> TryWriteBarrierAsync(CancellationToken ct)
    {
        try
        {
            await context.Proposer.ProposeAsync(Transaction.Of(), ct);
            return true;
        }
        catch (ProposalException exception) when (exception.Failure != ProposalFailure.ShuttingDown)
        {
            await Task.Delay(BarrierRetryDelay, context.Time, ct);
            return false;
        }
    }

    /// <returns>the key if the proposal was rejected or failed; otherwise null</returns>
    private async Task<string?> ProposeAsync(string key, Transaction part, CancellationToken ct)
    {
        using var span = Spans.Start(controller.Name);
        span?.SetTag("swarmnet.key", key);
        try
        {
            if ((await context.Proposer.ProposeAsync(part, ct)).Rejection is not { } rejection)
            {
                ControllerInstruments.CountRestarts(part);
                LogChanged(logger, controller.Name, part.Changes.Length, key);
                return null;
            }
            ControllerInstruments.Conflicts.Add(1);
            LogRefused(logger, controller.Name, key, rejection.Kind, rejection.Subject);
        }
        catch (ProposalException exception) when (exception.Failure != ProposalFailure.ShuttingDown)
        {
            LogNotWritten(logger, controller.Name, key, part.Changes.Length, exception.Message);
            if (exception.Failure is ProposalFailure.Overloaded or ProposalFailure.NoLeader)
                _hasUnknownOutcome = true;
        }
        return key;
    }

    [LoggerMessage(LogLevel.Debug, "{Controller}: {Changes} changes for {Key}")]
    private static partial void LogChanged(ILogger logger, string controller, int changes, string key);

    [LoggerMessage(LogLevel.Debug, "{Controller}: decision for {Key} is outdated ({Kind} {Subject}), retrying")]
    private static partial void LogRefused(
        ILogger logger, string controller, string key, RefusalKind kind, string subject);

    [LoggerMessage(LogLevel.Warning,
        "{Controller}: {Changes} changes for {Key} could not be written, retrying: {Why}")]
    private static partial void LogNotWritten(ILogger logger, string controller, string key, int changes, string why);
}
