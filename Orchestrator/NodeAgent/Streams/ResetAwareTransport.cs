using Orchestrator.Core.Primitives.Tunnels;

namespace Orchestrator.NodeAgent.Streams;

/// <summary>
/// Fails the writes of an extended CONNECT stream after a reset. The HTTP/2 client reports a reset only to readers, and
/// lets a writer wait forever for flow control credit. So a write starts an empty read, which consumes no data.
/// </summary>
internal sealed class ResetAwareTransport(Stream inner, TimeProvider time) : ForwardStream
{
    /// <summary>An empty read returns at once while input is unread, so a blocked write has to repeat it.</summary>
    private static readonly TimeSpan ProbeInterval = TimeSpan.FromSeconds(1);

    private readonly SemaphoreSlim _reader = new(1);
    private readonly CancellationTokenSource _reset = new();
    private Task _probe = Task.CompletedTask;

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        using var permit = await _reader.AcquireAsync(cancellationToken);
        try
        {
            return await inner.ReadAsync(buffer, cancellationToken);
        }
        catch (Exception) when (!cancellationToken.IsCancellationRequested)
        {
            _reset.CancelSoon();
            throw;
        }
    }

    public override async ValueTask WriteAsync(
        ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, _reset.Token);
        var write = inner.WriteAsync(buffer, either.Token).AsTask();
        while (!write.IsCompleted)
        {
            if (_probe.IsCompleted)
                _probe = ProbeAsync();
            await write.WaitAsync(ProbeInterval, time, CancellationToken.None)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        await write;
    }

    public override Task FlushAsync(CancellationToken cancellationToken) => inner.FlushAsync(cancellationToken);

    /// <summary>Ends with the next input, or when the response is disposed.</summary>
    private async Task ProbeAsync()
    {
        Task read = ReadAsync(Memory<byte>.Empty).AsTask();
        await read.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
