using System.Buffers.Binary;
using System.Text;
using Orchestrator.Core.Primitives;
using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Raft.Log;

/// <summary>The identity and hard state of the member that owns the directory.</summary>
public sealed record StoredMember
{
    public required MemberId Id { get; init; }

    /// <summary>Node id of the host.</summary>
    public required string Node { get; init; }

    internal HardState HardState { get; init; }

    /// <summary>The membership before the first entry. Later entries change the members, but never its
    /// <see cref="Membership.Incarnation"/>, which is the ID of the Raft group.</summary>
    public required Membership Initial { get; init; }
}

/// <summary>The file <c>hardstate</c>, replaced as a whole.</summary>
/// <remarks>
/// File header, term u64, vote u64, member id u64, lengths of node id and membership (u32 each), node id, membership,
/// CRC-32C.
/// </remarks>
public sealed class MemberFile(string directory, ILogDisk disk)
{
    private const int MaxNode = 255;
    private const int TextOffset = FileHeader.Size + 32;

    private readonly string _path = Path.Combine(directory, DataFiles.HardState);

    /// <summary>Null when this directory was never used.</summary>
    /// <exception cref="LogException">damaged, missing, or in an unsupported format version</exception>
    internal StoredMember? Load()
    {
        if (File.Exists(_path))
            return Parse(AtomicFile.Read(_path)) ?? throw Corruption.At(_path, 0, "checksum mismatch");
        if (DataFiles.Indexes(directory, DataFiles.SegmentSuffix) is []
            && DataFiles.Indexes(directory, DataFiles.SnapshotSuffix) is [])
            return null;
        throw Corruption.In(directory, $"the file {DataFiles.HardState} (term and vote) is missing");
    }

    /// <summary>Returns when it is durable.</summary>
    public void Save(StoredMember member) => AtomicFile.Write(disk, _path, Format(member));

    private static byte[] Format(StoredMember member)
    {
        var node = Encoding.UTF8.GetBytes(member.Node);
        var initial = MembershipCodec.Encode(member.Initial);
        Invariant.Require(node.Length <= MaxNode, "node ids are short");
        var bytes = new byte[TextOffset + node.Length + initial.Length + sizeof(uint)];
        FileHeader.Write(bytes, FileHeader.HardState);
        var body = bytes.AsSpan(FileHeader.Size);
        BinaryPrimitives.WriteUInt64LittleEndian(body, member.HardState.Term);
        BinaryPrimitives.WriteUInt64LittleEndian(body[8..], member.HardState.Vote.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(body[16..], member.Id.Value);
        BinaryPrimitives.WriteInt32LittleEndian(body[24..], node.Length);
        BinaryPrimitives.WriteInt32LittleEndian(body[28..], initial.Length);
        node.CopyTo(bytes, TextOffset);
        initial.CopyTo(bytes.AsSpan(TextOffset + node.Length));
        Crc32C.WriteAfter(bytes, bytes.Length - sizeof(uint));
        return bytes;
    }

    private StoredMember? Parse(byte[] bytes)
    {
        if (!FileHeader.IsValid(bytes, FileHeader.HardState, _path) || bytes.Length < TextOffset + sizeof(uint)
            || !Crc32C.IsIntact(bytes, bytes.Length - sizeof(uint)))
            return null;
        var body = bytes.AsSpan(FileHeader.Size);
        var nodeLength = BinaryPrimitives.ReadUInt32LittleEndian(body[24..]);
        var initialLength = BinaryPrimitives.ReadUInt32LittleEndian(body[28..]);
        if (bytes.Length != (long)TextOffset + nodeLength + initialLength + sizeof(uint))
            return null;
        var vote = new MemberId(BinaryPrimitives.ReadUInt64LittleEndian(body[8..]));
        return new StoredMember
        {
            Id = new MemberId(BinaryPrimitives.ReadUInt64LittleEndian(body[16..])),
            Node = Encoding.UTF8.GetString(bytes, TextOffset, (int)nodeLength),
            HardState = new HardState(BinaryPrimitives.ReadUInt64LittleEndian(body), vote),
            Initial = MembershipCodec.Decode(bytes.AsSpan(TextOffset + (int)nodeLength, (int)initialLength)),
        };
    }
}
