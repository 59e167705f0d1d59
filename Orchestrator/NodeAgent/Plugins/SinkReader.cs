using System.Threading.Channels;
using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.NodeAgent.Plugins;

/// <summary>Copies one container's log into the queue of a sink, which is a log shipping plugin. It opens the log for
/// one <see cref="LogPass"/> after another, until the container has stopped and no line is left. A full queue blocks
/// only this reader and never the task, because the runtime's log files act as the buffer.</summary>
/// <param name="checkpoints">null for a sink that saves each cursor soon after it was queued</param>
internal sealed class SinkReader(
    SinkCursor saved, IContainerRuntime runtime, SinkProgress? checkpoints, ChannelWriter<SinkEntry> queue,
    TimeProvider clock)
{
    private static readonly TimeSpan UnreadableLogDelay = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan InspectTimeout = TimeSpan.FromSeconds(30);

    private readonly SinkFeed _feed = new(saved, checkpoints, queue, clock);
    private bool _wasRunningAtOpen;

    public SinkCursor Cursor => _feed.Cursor;

    /// <inheritdoc cref="LogPass.Changed"/>
    public Signal? Changed { get; init; }

    /// <summary>The container no longer exists, and all its entries are queued.</summary>
    public bool IsRemoved { get; private set; }

    /// <summary>Runs until the container has stopped and its log is read. May be called again after that.</summary>
    public async Task RunAsync(CancellationToken ct)
    {
        await Task.Yield();
        while (true)
        {
            try
            {
                if (await TryFinishAsync(ct))
                    return;
            }
            catch (RuntimeException e) when (e.Failure == RuntimeFailure.Rejected)
            {
                await _feed.ReportGapUnlessCompleteAsync($"the log cannot be read: {e.Message}", ct);
                if (!_wasRunningAtOpen)
                    return;
                await Task.Delay(UnreadableLogDelay, clock, ct);
            }
            catch (Exception e) when (e is RuntimeException or IOException or HttpRequestException)
            {
                // The runtime is unavailable, or the next inspection finds that the container is gone.
            }
            await Task.Delay(TimeSpan.FromSeconds(1), clock, ct);
        }
    }

    /// <summary>Opens the log and reads it once.</summary>
    /// <returns>true if the container has stopped or is gone, and no more lines can be read; false to reopen</returns>
    private async Task<bool> TryFinishAsync(CancellationToken ct)
    {
        var atOpen = await InspectAsync(ct);
        _wasRunningAtOpen = atOpen?.State == ContainerState.Running;
        if (atOpen is null)
            return await FinishRemovedAsync(ct);
        var outcome = atOpen.State == ContainerState.Created
            ? PassOutcome.ReachedEnd // a container that has never started has no log
            : await new LogPass(atOpen, _feed, runtime, InspectAsync, clock) { Changed = Changed }.RunAsync(ct);
        if (outcome == PassOutcome.StoppedToReopen)
            return false;
        if (await InspectAsync(ct) is not { } current)
        {
            if (outcome == PassOutcome.ReachedEnd)
                await _feed.SetCompleteAsync(true, ct); // no line was lost, so the removal is not reported as a gap
            return await FinishRemovedAsync(ct);
        }
        // Only a container that was running can have written log files that the pass has missed.
        if (outcome == PassOutcome.EndedWhileLagging && _wasRunningAtOpen)
            return false;
        await _feed.SetCompleteAsync(true, ct);
        return current.State != ContainerState.Running;
    }

    private async Task<bool> FinishRemovedAsync(CancellationToken ct)
    {
        await _feed.ReportGapUnlessCompleteAsync(
            "lines may be missing: the container was removed before its log was read", ct);
        IsRemoved = true;
        return true;
    }

    private Task<ContainerObservation?> InspectAsync(CancellationToken ct) =>
        Timed.RunAsync(token => runtime.InspectAsync(Cursor.Id, token), InspectTimeout, clock, ct);
}
