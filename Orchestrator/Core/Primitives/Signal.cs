using System.Threading.Channels;

namespace Orchestrator.Core.Primitives;

/// <summary>Wakes a single waiting loop. Multiple signals coalesce into one wake-up.</summary>
public sealed class Signal(TimeProvider clock)
{
    private readonly Channel<bool> _channel = Channel.CreateBounded<bool>(
        new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite, SingleReader = true });

    /// <summary>Thread-safe. The waiter does not resume inline.</summary>
    public void Set() => _channel.Writer.TryWrite(true);

    public async Task WaitAsync(CancellationToken ct) => await _channel.Reader.ReadAsync(ct);

    /// <summary>Completes when set or after the timeout, which is capped at 49 days.</summary>
    public async Task WaitAsync(TimeSpan timeout, CancellationToken ct)
    {
        if (timeout <= TimeSpan.Zero || _channel.Reader.TryRead(out _))
            return;
        // Not a cancellation, because an exception costs more than a whole step of an idle loop.
        using var timer = clock.CreateTimer(
            static signal => ((Signal)signal!).Set(), this, LongDelay.Capped(timeout), Timeout.InfiniteTimeSpan);
        await _channel.Reader.ReadAsync(ct);
    }
}
