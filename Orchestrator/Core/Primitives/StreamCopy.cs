using System.Buffers;

namespace Orchestrator.Core.Primitives;

public static class StreamCopy
{
    private const int BufferBytes = 256 * 1024;

    /// <summary>Copies in large blocks. <see cref="Stream.CopyToAsync(Stream)"/> would write each 4 kB block.</summary>
    public static Task CopyAsync(Stream source, Stream target, CancellationToken ct) =>
        CopyAsync(source, target, observe: null, ct);

    /// <param name="observe">sees each block before it is written</param>
    public static async Task CopyAsync(
        Stream source, Stream target, Action<ReadOnlySpan<byte>>? observe, CancellationToken ct)
    {
        while (true)
        {
            // An empty read waits for data, so that an idle stream holds no buffer.
            _ = await source.ReadAsync(Memory<byte>.Empty, ct);
            var buffer = ArrayPool<byte>.Shared.Rent(BufferBytes);
            try
            {
                var count = await source.ReadAsync(buffer, ct);
                if (count == 0)
                    return;
                observe?.Invoke(buffer.AsSpan(0, count));
                await target.WriteAsync(buffer.AsMemory(0, count), ct);
                await target.FlushAsync(ct);
            }
            finally
            {
                ArrayPool<byte>.Shared.Return(buffer);
            }
        }
    }
}
