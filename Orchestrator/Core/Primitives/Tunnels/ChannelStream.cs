namespace Orchestrator.Core.Primitives.Tunnels;

/// <summary>The data of a channel as a blocking stream, for code on a <see cref="DedicatedThread"/>.</summary>
/// <param name="warn">receives the text of standard error frames</param>
public sealed class ChannelStream(TaskChannel channel, Action<string> warn, CancellationToken ct) : ForwardStream
{
    private DataFrameBuffer? _unsent;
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
        _unsent ??= new();
        while (!buffer.IsEmpty)
        {
            var count = Math.Min(buffer.Length, _unsent.Space.Length);
            buffer[..count].CopyTo(_unsent.Space.Span);
            buffer = buffer[count..];
            _unsent.Advance(count);
            if (_unsent.Space.IsEmpty)
                Flush();
        }
    }

    public override void Flush()
    {
        if (_unsent is not null)
            channel.SendBatchAsync(_unsent, ct).AsTask().GetAwaiter().GetResult();
    }

    /// <summary>Sends the rest of a blocking stream, each piece as soon as it was read.</summary>
    public void SendAll(Stream source)
    {
        Flush();
        var buffer = new byte[TaskFrame.MaxPayloadBytes];
        while (source.Read(buffer) is > 0 and var count)
            Send(new(TaskFrameKind.Data, buffer.AsMemory(0, count)));
    }

    /// <summary>Half-closes the stream. Without this call the peer never treats the data as complete.</summary>
    public void Complete()
    {
        Flush();
        Send(TaskFrame.Of(TaskFrameKind.End));
    }

    public void Send(TaskFrame frame) => channel.SendAsync(frame, ct).AsTask().GetAwaiter().GetResult();
}
