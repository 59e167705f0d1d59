using System.Buffers.Binary;
using MessagePack;
using Microsoft.Win32.SafeHandles;
using Orchestrator.Core.LogArchive;
using Orchestrator.Core.Security;

namespace Orchestrator.Manager.LogArchive;

/// <summary>Describes the blocks of one run, without their data.</summary>
[MessagePackObject]
public sealed record RunIndex
{
    [Key(0)] public ImmutableArray<ArchiveBlock> Blocks { get; init; } = [];

    /// <summary>The bytes that each block's encrypted data occupies.</summary>
    [Key(1)] public ImmutableArray<int> Lengths { get; init; } = [];
}

/// <param name="Header">has no data</param>
/// <param name="RunOffset">where the block's run begins in the file</param>
internal sealed record StoredBlock(ArchiveBlock Header, long RunOffset, long Offset, int Length);

/// <summary>A segment's file, open for reading. It is a sequence of runs, one for each write. A run is the length of
/// its index in four bytes, the encrypted <see cref="RunIndex"/>, and the encrypted data of each block.</summary>
internal sealed class ArchiveFile(string path, ArchiveKeys keys) : IDisposable
{
    private readonly SafeFileHandle _handle = File.OpenHandle(path, share: FileShare.ReadWrite | FileShare.Delete);

    public static byte[] EncodeRun(IReadOnlyList<ArchiveBlock> blocks, ArchiveKeys keys)
    {
        var index = keys.Seal(ArchiveCodec.Pack(new RunIndex
        {
            Blocks = [.. blocks.Select(block => block with { Data = default })],
            Lengths = [.. blocks.Select(block => block.Data.Length + ArchiveKeys.Overhead)],
        }));
        var run = new byte[sizeof(int) + index.Length + blocks.Sum(block => block.Data.Length + ArchiveKeys.Overhead)];
        BinaryPrimitives.WriteInt32LittleEndian(run, index.Length);
        var offset = sizeof(int);
        foreach (var part in blocks.Select(block => keys.Seal(block.Data.Span)).Prepend(index))
        {
            part.CopyTo(run, offset);
            offset += part.Length;
        }
        return run;
    }

    /// <summary>The blocks up to the first run that is damaged, or still being written.</summary>
    public List<StoredBlock> ReadIndex()
    {
        List<StoredBlock> blocks = [];
        var end = RandomAccess.GetLength(_handle);
        for (long run = 0; run + sizeof(int) <= end;)
        {
            var length = BinaryPrimitives.ReadInt32LittleEndian(Read(run, sizeof(int)));
            var offset = run + sizeof(int) + length;
            if (length <= 0 || offset > end || keys.Open(Read(run + sizeof(int), length)) is not { } packed)
                break;
            var index = ArchiveCodec.Unpack<RunIndex>(packed);
            if (offset + index.Lengths.Sum() > end)
                break;
            foreach (var (header, size) in index.Blocks.Zip(index.Lengths))
            {
                blocks.Add(new(header, run, offset, size));
                offset += size;
            }
            run = offset;
        }
        return blocks;
    }

    /// <returns>null if the data is damaged</returns>
    public ArchiveBlock? ReadBlock(StoredBlock block) =>
        keys.Open(Read(block.Offset, block.Length)) is { } data ? block.Header with { Data = data } : null;

    public void Dispose() => _handle.Dispose();

    /// <summary>A short read leaves zeros, which fail the authentication.</summary>
    private byte[] Read(long offset, int length)
    {
        var bytes = new byte[length];
        RandomAccess.Read(_handle, bytes, offset);
        return bytes;
    }
}
