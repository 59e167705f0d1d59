using System.Buffers;
using System.IO.Pipelines;
using Orchestrator.Core.Primitives.Tunnels;

namespace Orchestrator.Manager.Streams;

/// <summary>
/// One end of a connection in memory. Disposing either end closes both: writes fail, and reads end after the buffered
/// data. The pipes are never completed, because that would recycle the buffers of a concurrent read or write.
/// </summary>
internal sealed class LocalTransport : ForwardStream
{
    private static readonly PipeOptions Options = new(
        pauseWriterThreshold: 1024 * 1024, resumeWriterThreshold: 256 * 1024, minimumSegmentSize: 64 * 1024,
        useSynchronizationContext: false);

    private readonly Pipe _input = new(Options);
    private volatile bool _isClosed;

    public LocalTransport() => Peer = new LocalTransport(this);

    private LocalTransport(LocalTransport peer) => Peer = peer;

    public LocalTransport Peer { get; }

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (_isClosed)
            _input.Reader.CancelPendingRead(); // the read returns without waiting
        var available = (await _input.Reader.ReadAsync(cancellationToken)).Buffer;
        var count = (int)Math.Min(available.Length, buffer.Length);
        available.Slice(0, count).CopyTo(buffer.Span);
        _input.Reader.AdvanceTo(available.GetPosition(count));
        return count;
    }

    public override async ValueTask WriteAsync(
        ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (_isClosed)
            throw new IOException("the stream was reset");
        await Peer._input.Writer.WriteAsync(buffer, cancellationToken);
    }

    public override Task FlushAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    protected override void Dispose(bool disposing)
    {
        _isClosed = Peer._isClosed = true;
        foreach (var pipe in new[] { _input, Peer._input })
        {
            pipe.Reader.CancelPendingRead();
            pipe.Writer.CancelPendingFlush();
        }
        base.Dispose(disposing);
    }
}
