namespace Orchestrator.Core.Primitives.Tunnels;

/// <summary>The data of a channel as a blocking stream, for code on a <see cref="DedicatedThread"/>.</summary>
/// <param name="warn">receives the text of standard error frames</param>
public sealed class ChannelStream(TaskChannel channel, Action<string> warn, CancellationToken ct) : ForwardStream
{
    private readonly byte[] _unsent = new byte[TaskFrame.MaxPayloadBytes];
    private int _unsentBytes;
    private ReadOnlyMemory<byte> _unread;
    private bool _hasEnded;

    /// <returns>0 only after the peer's end frame; a lost connection is an exception</returns>
    public override int Read(Span<byte> buffer)
    {
        while (_unread.IsEmpty && !_hasEnded)
        {
            var frame = channel.ReceiveAsync(ct).AsTask().GetAwaiter().GetResult();
            if (frame.Kind == TaskFrameKind.Data)
                _unread = frame.Payload;
            else if (frame.Kind == TaskFrameKind.Stderr)
                warn(frame.Text);
            else if (frame.Kind == TaskFrameKind.End)
                _hasEnded = true;
            else
                throw new InvalidDataException($"the data was interrupted by a frame of the kind {frame.Kind}");
        }
        var count = Math.Min(buffer.Length, _unread.Length);
        _unread.Span[..count].CopyTo(buffer);
        _unread = _unread[count..];
        return count;
    }

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        while (!buffer.IsEmpty)
        {
            var count = Math.Min(buffer.Length, _unsent.Length - _unsentBytes);
            buffer[..count].CopyTo(_unsent.AsSpan(_unsentBytes));
            buffer = buffer[count..];
            _unsentBytes += count;
            if (_unsentBytes == _unsent.Length)
                Flush();
        }
    }

    public override void Flush()
    {
        if (_unsentBytes > 0)
            Send(new(TaskFrameKind.Data, _unsent.AsMemory(0, _unsentBytes)));
        _unsentBytes = 0;
    }

    /// <summary>Sends the rest of a blocking stream, each piece as soon as it was read.</summary>
    public void SendAll(Stream source)
    {
        Flush();
        while ((_unsentBytes = source.Read(_unsent)) > 0)
            Flush();
    }

    /// <summary>Half-closes the stream. Without this call the peer never treats the data as complete.</summary>
    public void Complete()
    {
        Flush();
        Send(TaskFrame.Of(TaskFrameKind.End));
    }

    public void Send(TaskFrame frame) => channel.SendAsync(frame, ct).AsTask().GetAwaiter().GetResult();
}
