using System.Buffers;
using System.Buffers.Binary;
using Orchestrator.Core.Primitives;
using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Raft.Log;

/// <summary>A snapshot as it is sent between members: a 64-byte header, the membership and the state.</summary>
/// <remarks>
/// File header, index u64, term u64, state length u64, membership length u32, CRC-32C of the membership, CRC-32C of the
/// state, 8 zero bytes, CRC-32C of the preceding 60 bytes. On disk it is stored in an <see cref="EncryptedFile"/>.
/// </remarks>
internal static class SnapshotContent
{
    private const int HeaderSize = 64;
    private const int CheckedSize = 60;

    /// <param name="state">called twice: the header needs the length and the checksum before the state follows</param>
    public static StreamedContent Of(LogPosition position, Membership membership, Action<IBufferWriter<byte>> state)
    {
        var (length, crc) = Measure(state, static _ => { });
        var members = MembershipCodec.Encode(membership);
        var header = new byte[HeaderSize];
        FileHeader.Write(header, FileHeader.SnapshotContent);
        BinaryPrimitives.WriteUInt64LittleEndian(header.AsSpan(16), position.Index);
        BinaryPrimitives.WriteUInt64LittleEndian(header.AsSpan(24), position.Term);
        BinaryPrimitives.WriteInt64LittleEndian(header.AsSpan(32), length);
        BinaryPrimitives.WriteInt32LittleEndian(header.AsSpan(40), members.Length);
        BinaryPrimitives.WriteUInt32LittleEndian(header.AsSpan(44), Crc32C.Of(members));
        BinaryPrimitives.WriteUInt32LittleEndian(header.AsSpan(48), crc);
        Crc32C.WriteAfter(header, CheckedSize);
        return new StreamedContent(HeaderSize + members.Length + length, sink =>
        {
            sink(header);
            sink(members);
            var written = Measure(state, sink);
            Invariant.Require(written == (length, crc), "a captured state always writes the same bytes");
        });
    }

    /// <summary>Null if the content is corrupt.</summary>
    /// <exception cref="LogException">the format version is unsupported</exception>
    public static StoredSnapshot? Parse(ReadOnlyMemory<byte> content, string path)
    {
        var bytes = content.Span;
        if (!FileHeader.IsValid(bytes, FileHeader.SnapshotContent, path) || bytes.Length < HeaderSize
            || !Crc32C.IsIntact(bytes, CheckedSize))
            return null;
        var membersLength = BinaryPrimitives.ReadUInt32LittleEndian(bytes[40..]);
        var stateLength = BinaryPrimitives.ReadUInt64LittleEndian(bytes[32..]);
        if ((ulong)bytes.Length - HeaderSize < membersLength
            || (ulong)bytes.Length - HeaderSize - membersLength != stateLength)
            return null;
        var members = bytes.Slice(HeaderSize, (int)membersLength);
        var state = content[(HeaderSize + (int)membersLength)..];
        if (BinaryPrimitives.ReadUInt32LittleEndian(bytes[44..]) != Crc32C.Of(members)
            || BinaryPrimitives.ReadUInt32LittleEndian(bytes[48..]) != Crc32C.Of(state.Span))
            return null;
        return new StoredSnapshot(ReadPosition(bytes), MembershipCodec.Decode(members), state);
    }

    /// <summary>Reads only the snapshot's membership; null if it is damaged.</summary>
    public static Membership? ReadMembership(DecryptingReader reader)
    {
        var header = new byte[HeaderSize];
        if (reader.Length < HeaderSize || !reader.TryRead(0, header))
            return null;
        var length = BinaryPrimitives.ReadUInt32LittleEndian(header.AsSpan(40));
        if (length > reader.Length - HeaderSize)
            return null;
        var members = new byte[length];
        return reader.TryRead(HeaderSize, members) ? MembershipCodec.Decode(members) : null;
    }

    private static (long Length, uint Crc) Measure(Action<IBufferWriter<byte>> state, ByteSink sink)
    {
        var (length, crc) = (0L, Crc32C.Start);
        state(new SinkWriter(part =>
        {
            (length, crc) = (length + part.Length, Crc32C.Add(crc, part));
            sink(part);
        }));
        return (length, Crc32C.Finish(crc));
    }

    private static LogPosition ReadPosition(ReadOnlySpan<byte> header) => new(
        BinaryPrimitives.ReadUInt64LittleEndian(header[16..]), BinaryPrimitives.ReadUInt64LittleEndian(header[24..]));
}

/// <param name="Membership">as of <paramref name="Position"/></param>
internal sealed record StoredSnapshot(LogPosition Position, Membership Membership, ReadOnlyMemory<byte> State);
