using System.Threading.Channels;

namespace Orchestrator.Core.Primitives;

/// <summary>Tells one waiting loop that there is something to do; told often, it wakes once.</summary>
internal sealed class Signal(TimeProvider clock)
{
    private readonly Channel<bool> _channel = Channel.CreateBounded<bool>(
        new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite, SingleReader = true });

    /// <summary>From any thread; the loop goes on elsewhere.</summary>
    public void Set() => _channel.Writer.TryWrite(true);

    public async Task WaitAsync(CancellationToken ct) => await _channel.Reader.ReadAsync(ct);

    /// <summary>Completes when set, or after the timeout, or after some weeks.</summary>
    public async Task WaitAsync(TimeSpan timeout, CancellationToken ct)
    {
        if (timeout <= TimeSpan.Zero || _channel.Reader.TryRead(out _))
            return;
        // Not a cancellation, because an exception costs more than a whole step of an idle loop.
        using var timer = clock.CreateTimer(
            static signal => ((Signal)signal!).Set(), this, LongWait.Capped(timeout), Timeout.InfiniteTimeSpan);
        await _channel.Reader.ReadAsync(ct);
    }
}
