using System.Buffers;
using Microsoft.AspNetCore.Connections;

namespace Orchestrator.Executable.DaemonHost;

/// <summary>Gives Kestrel large buffers. With its default 4 KiB blocks, relaying 1 GB costs 250,000 system calls per
/// hop. Their number is limited, because thousands of sessions may each hold several nearly empty blocks.</summary>
internal sealed class LargeBlockPool : MemoryPool<byte>, IMemoryPoolFactory<byte>
{
    /// <summary>Below the threshold of the large object heap.</summary>
    private const int BlockBytes = 64 * 1024;

    private const int SmallBlockBytes = 4 * 1024;

    /// <summary>The shared array pool retains 32 arrays per core. More would become garbage after each burst.</summary>
    private static readonly int MaxLargeBlocks = Math.Clamp(32 * Environment.ProcessorCount, 64, 256);

    private int _largeBlocks;

    public override int MaxBufferSize => BlockBytes;

    public override IMemoryOwner<byte> Rent(int minBufferSize = -1) => Volatile.Read(ref _largeBlocks) < MaxLargeBlocks
        ? new LargeBlock(this)
        : Shared.Rent(Math.Max(minBufferSize, SmallBlockBytes));

    public MemoryPool<byte> Create(MemoryPoolOptions? options = null) => this;

    protected override void Dispose(bool disposing)
    {
    }

    private sealed class LargeBlock : IMemoryOwner<byte>
    {
        private readonly LargeBlockPool _pool;
        private byte[]? _bytes = ArrayPool<byte>.Shared.Rent(BlockBytes);

        public LargeBlock(LargeBlockPool pool)
        {
            _pool = pool;
            Interlocked.Increment(ref pool._largeBlocks);
        }

        public Memory<byte> Memory => _bytes ?? throw new ObjectDisposedException(nameof(LargeBlock));

        public void Dispose()
        {
            if (Interlocked.Exchange(ref _bytes, null) is not { } bytes)
                return;
            ArrayPool<byte>.Shared.Return(bytes);
            Interlocked.Decrement(ref _pool._largeBlocks);
        }
    }
}
