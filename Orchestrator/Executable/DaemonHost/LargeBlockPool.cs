using System.Buffers;
using Microsoft.AspNetCore.Connections;

namespace Orchestrator.Executable.DaemonHost;

/// <summary>
/// Kestrel's buffers. With its own blocks of 4 KiB, a relayed gigabyte costs 250,000 system calls on each hop. An idle
/// connection holds no block.
/// </summary>
internal sealed class LargeBlockPool : MemoryPool<byte>, IMemoryPoolFactory<byte>
{
    /// <summary>Below the size of the large object heap.</summary>
    private const int BlockBytes = 64 * 1024;

    public override int MaxBufferSize => BlockBytes;

    public override IMemoryOwner<byte> Rent(int minBufferSize = -1) => Shared.Rent(BlockBytes);

    public MemoryPool<byte> Create(MemoryPoolOptions? options = null) => this;

    protected override void Dispose(bool disposing)
    {
    }
}
