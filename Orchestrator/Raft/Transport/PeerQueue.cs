using System.Threading.Channels;
using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Raft.Transport;

/// <summary>The send queue of one peer. When it is full, new messages are dropped; Raft retransmits.</summary>
internal sealed class PeerQueue(PeerOptions options)
{
    private readonly Channel<Message> _channel = Channel.CreateBounded<Message>(
        new BoundedChannelOptions(options.QueuedMessages) { SingleReader = true });

    private long _bytes;
    private long _dropped;

    public long Bytes => Volatile.Read(ref _bytes);

    public int Count => _channel.Reader.Count;

    public long Dropped => Volatile.Read(ref _dropped);

    /// <summary>Only one thread may call this at a time.</summary>
    public void Add(Message message)
    {
        var size = PeerCodec.SizeOf(message);
        var before = Interlocked.Add(ref _bytes, size) - size;
        if ((before == 0 || before + size <= options.QueuedBytes) && _channel.Writer.TryWrite(message))
            return;
        Interlocked.Add(ref _bytes, -size);
        Interlocked.Increment(ref _dropped);
    }

    public async ValueTask<Message> TakeAsync(CancellationToken ct) => Taken(await _channel.Reader.ReadAsync(ct));

    public bool TryTake([System.Diagnostics.CodeAnalysis.MaybeNullWhen(false)] out Message message)
    {
        if (!_channel.Reader.TryRead(out message))
            return false;
        Taken(message);
        return true;
    }

    /// <summary>Drops the queued messages, which would be stale by the time they could be sent.</summary>
    public void Clear()
    {
        while (TryTake(out _))
            Interlocked.Increment(ref _dropped);
    }

    private Message Taken(Message message)
    {
        Interlocked.Add(ref _bytes, -PeerCodec.SizeOf(message));
        return message;
    }
}
