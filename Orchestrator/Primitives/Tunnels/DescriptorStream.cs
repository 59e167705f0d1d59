using System.Runtime.InteropServices;

namespace Orchestrator.Primitives.Tunnels;

/// <summary>
/// Blocking reads and writes on a file descriptor, which stays open. The console's streams are no substitute: they
/// edit the lines of a terminal, and ignore a closed pipe.
/// </summary>
internal sealed partial class DescriptorStream(int descriptor) : ForwardStream
{
    /// <summary>The <see cref="Exception.HResult"/> of a write to a pipe without a reader.</summary>
    public const int BrokenPipe = 32;

    private const int Interrupted = 4;
    private const int WouldBlock = 11;
    private const short Readable = 1;
    private const short Writable = 4;

    public override int Read(Span<byte> buffer)
    {
        nint count;
        while ((count = Read(descriptor, buffer, buffer.Length)) < 0)
            WaitOrThrow(Readable);
        return (int)count;
    }

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        while (!buffer.IsEmpty)
        {
            if (Write(descriptor, buffer, buffer.Length) is var count and >= 0)
                buffer = buffer[(int)count..];
            else
                WaitOrThrow(Writable);
        }
    }

    /// <summary>Another process that shares the descriptor may have made it non-blocking.</summary>
    private void WaitOrThrow(short events)
    {
        var error = Marshal.GetLastPInvokeError();
        if (error is not (Interrupted or WouldBlock))
            throw new IOException(Marshal.GetPInvokeErrorMessage(error), error);
        _ = Poll([descriptor, events], 1, -1);
    }

    [LibraryImport("libc", EntryPoint = "read", SetLastError = true)]
    private static partial nint Read(int descriptor, Span<byte> buffer, nint count);

    [LibraryImport("libc", EntryPoint = "write", SetLastError = true)]
    private static partial nint Write(int descriptor, ReadOnlySpan<byte> buffer, nint count);

    /// <param name="request">a little-endian <c>struct pollfd</c></param>
    [LibraryImport("libc", EntryPoint = "poll")]
    private static partial int Poll([In, Out] int[] request, nuint count, int milliseconds);
}
