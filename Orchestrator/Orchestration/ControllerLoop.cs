using System.Threading.Channels;
using Microsoft.Extensions.Logging;
using Orchestrator.Primitives;
using Orchestrator.Store;
using Orchestrator.Utilization;

namespace Orchestrator.Orchestration;

/// <summary>What a controller needs from the outside.</summary>
public sealed record ControllerContext(
    StateStore Store, IProposer Proposer, TimeProvider Time, IdSource Ids, Func<double> Chance)
{
    public Func<UsageSnapshot> Usage { get; init; } = static () => UsageSnapshot.Empty;
}

/// <summary>
/// watch → decide → propose, for one controller. Runs as long as this manager leads. Changes that arrive while a
/// proposal is under way gather, so a burst costs one more round, not one a change.
/// </summary>
public sealed partial class ControllerLoop(IController controller, ControllerContext context, ILogger logger)
{
    private const int MaxRequests = 10_000;

    private readonly Channel<string> _requests = Channel.CreateBounded<string>(MaxRequests);
    private readonly ControllerAgenda _agenda = new(controller, context.Chance);
    private readonly SteadyClock _clock = new(context.Time);
    private readonly KeyValuePair<string, object?> _label = Instruments.Label("controller", controller.Name);

    /// <summary>See <see cref="IController.Request"/>. From any thread; dropped if too many are waiting.</summary>
    public void Request(string key) => _requests.Writer.TryWrite(key);

    public async Task RunAsync(CancellationToken ct)
    {
        using var life = CancellationTokenSource.CreateLinkedTokenSource(ct);
        await using var watch = context.Store.WatchAsync(after: 0, life.Token).GetAsyncEnumerator(life.Token);
        var next = watch.MoveNextAsync().AsTask();
        var requested = _requests.Reader.WaitToReadAsync(life.Token).AsTask();
        try
        {
            while (true)
            {
                if (await HasChangeAsync(next, requested, ct))
                {
                    _agenda.Follow(watch.Current, _clock.Now);
                    next = watch.MoveNextAsync().AsTask();
                }
                if (requested.IsCompleted)
                {
                    for (var left = _requests.Reader.Count; left > 0 && _requests.Reader.TryRead(out var key); left--)
                        _agenda.Request(key, _clock.Now);
                    requested = _requests.Reader.WaitToReadAsync(life.Token).AsTask();
                }
                await WorkAsync(ct);
            }
        }
        finally
        {
            // An enumerator that still moves must not be disposed.
            await life.CancelAsync();
            await ((Task)next).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Waits for the next change, or until a key is due or requested (false).</summary>
    private async Task<bool> HasChangeAsync(Task<bool> next, Task requested, CancellationToken ct)
    {
        if (_agenda.NextDue - _clock.Now is not { } wait)
            await Task.WhenAny(next, requested);
        else if (!next.IsCompleted && wait > TimeSpan.Zero)
        {
            using var timer = CancellationTokenSource.CreateLinkedTokenSource(ct);
            await Task.WhenAny(next, requested, Task.Delay(wait, context.Time, timer.Token));
            await timer.CancelAsync();
        }
        ct.ThrowIfCancellationRequested();
        return next.IsCompleted && await next;
    }

    private async Task WorkAsync(CancellationToken ct)
    {
        var proposals = new List<Task<string?>>();
        var due = _agenda.TakeDue(_clock.Now);
        foreach (var key in due)
        {
            var known = new ReconcileContext(context.Store.Current, context.Time.GetUtcNow(), context.Ids)
            {
                Usage = context.Usage(),
            };
            var begin = context.Time.GetTimestamp();
            var parts = _agenda.Decide(known, key, _clock.Now);
            ControllerInstruments.Decisions.Record(context.Time.GetElapsedTime(begin).TotalSeconds, _label);
            foreach (var part in parts)
                proposals.Add(ProposeAsync(key, part, ct));
            // Many decisions in a row would keep a thread that the log's own work may wait for.
            await Task.Yield();
        }
        var refused = (await Task.WhenAll(proposals)).OfType<string>().Distinct(StringComparer.Ordinal).ToArray();
        _agenda.Settle(due, refused, _clock.Now);
    }

    /// <returns>the key when its decision has had no effect, else null</returns>
    private async Task<string?> ProposeAsync(string key, Transaction part, CancellationToken ct)
    {
        using var span = Spans.Start(controller.Name);
        span?.SetTag("swarmnet.key", key);
        try
        {
            var applied = await context.Proposer.ProposeAsync(part, ct);
            if (applied.Refusal is not { } refusal)
            {
                ControllerInstruments.CountRestarts(part);
                LogChanged(logger, controller.Name, part.Changes.Length, key);
                return null;
            }
            ControllerInstruments.Overtaken.Add(1);
            LogRefused(logger, controller.Name, key, refusal.Kind, refusal.Subject);
        }
        catch (ProposalException exception) when (exception.Failure != ProposalFailure.ShuttingDown)
        {
            LogNotWritten(logger, controller.Name, key, part.Changes.Length, exception.Message);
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
