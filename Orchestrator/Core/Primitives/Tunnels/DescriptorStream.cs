using System.Runtime.InteropServices;
using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.Core.Primitives.Tunnels;

/// <summary>Blocking I/O on a file descriptor, which stays open. Unlike the console's streams, it neither edits a
/// terminal's lines nor ignores a closed pipe.</summary>
public sealed class DescriptorStream(int descriptor) : ForwardStream
{
    /// <summary>The <see cref="Exception.HResult"/> of a write to a pipe without a reader.</summary>
    public const int BrokenPipe = 32;

    public override int Read(Span<byte> buffer)
    {
        nint count;
        while ((count = Posix.read(descriptor, buffer, buffer.Length)) < 0)
            WaitOrThrow(Posix.POLLIN);
        return (int)count;
    }

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        while (!buffer.IsEmpty)
        {
            var count = Posix.write(descriptor, buffer, buffer.Length);
            if (count >= 0)
                buffer = buffer[(int)count..];
            else
                WaitOrThrow(Posix.POLLOUT);
        }
    }

    /// <summary>Another process that shares the descriptor may have made it non-blocking.</summary>
    private void WaitOrThrow(short events)
    {
        var error = Errno.Last;
        if (error != Errno.EINTR && error != Errno.EAGAIN)
            throw new IOException(Marshal.GetPInvokeErrorMessage(error), error);
        _ = Posix.poll([new PollFd { Fd = descriptor, Events = events }], 1, -1);
    }
}
