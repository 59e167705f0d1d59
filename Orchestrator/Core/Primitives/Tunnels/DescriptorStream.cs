using System.Runtime.InteropServices;
using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.Core.Primitives.Tunnels;

/// <summary>
/// Blocking reads and writes on a file descriptor, which stays open. The console's streams are no substitute: they
/// edit the lines of a terminal, and ignore a closed pipe.
/// </summary>
internal sealed class DescriptorStream(int descriptor) : ForwardStream
{
    /// <summary>The <see cref="Exception.HResult"/> of a write to a pipe without a reader.</summary>
    public const int BrokenPipe = 32;

    public override int Read(Span<byte> buffer)
    {
        nint count;
        while ((count = LibC.read(descriptor, buffer, buffer.Length)) < 0)
            WaitOrThrow(LibC.POLLIN);
        return (int)count;
    }

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        while (!buffer.IsEmpty)
        {
            if (LibC.write(descriptor, buffer, buffer.Length) is var count and >= 0)
                buffer = buffer[(int)count..];
            else
                WaitOrThrow(LibC.POLLOUT);
        }
    }

    /// <summary>Another process that shares the descriptor may have made it non-blocking.</summary>
    private void WaitOrThrow(short events)
    {
        var error = Errno.Last;
        if (error is not (Errno.EINTR or Errno.EAGAIN))
            throw new IOException(Marshal.GetPInvokeErrorMessage(error), error);
        _ = LibC.poll([new PollFd { Fd = descriptor, Events = events }], 1, -1);
    }
}
