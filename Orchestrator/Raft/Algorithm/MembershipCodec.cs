using System.Buffers.Binary;
using System.Text;

namespace Orchestrator.Raft.Algorithm;

/// <summary>
/// A membership as bytes, little-endian: version (1), incarnation (8), which is the ID of the Raft group, count (4) and
/// members, count (4) and removed IDs (8 each). A member: ID (8), voter flag (1), then node and address, each as a
/// length (2) and UTF-8 text.
/// </summary>
internal static class MembershipCodec
{
    private const byte Version = 1;
    private const int MinMemberBytes = 8 + 1 + 2 + 2;

    private static readonly UTF8Encoding Text = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    /// <exception cref="ArgumentException">a node or an address has more than 65,535 bytes</exception>
    public static byte[] Encode(Membership membership)
    {
        using var bytes = new MemoryStream();
        using var writer = new BinaryWriter(bytes, Text);
        writer.Write(Version);
        writer.Write(membership.Incarnation);
        writer.Write(membership.Members.Length);
        foreach (var member in membership.Members)
        {
            writer.Write(member.Id.Value);
            writer.Write(member.IsVoter);
            WriteText(writer, member.Node);
            WriteText(writer, member.Address);
        }
        writer.Write(membership.Removed.Length);
        foreach (var id in membership.Removed)
            writer.Write(id.Value);
        writer.Flush();
        return bytes.ToArray();
    }

    /// <exception cref="InvalidDataException">the bytes are not a valid membership</exception>
    public static Membership Decode(ReadOnlySpan<byte> bytes)
    {
        if (TryDecode(bytes, out var membership))
            return membership;
        throw new InvalidDataException(
            "the membership data is invalid: it is damaged or was written by a newer version");
    }

    public static bool TryDecode(ReadOnlySpan<byte> bytes, out Membership membership)
    {
        var reader = new FieldReader(bytes);
        var isKnown = reader.Byte() == Version;
        membership = new Membership
        {
            Incarnation = reader.UInt64(),
            Members = reader.Members(),
            Removed = reader.Ids(),
        };
        return isKnown && reader.IsAtEnd && membership.IsWellFormed();
    }

    private static void WriteText(BinaryWriter writer, string text)
    {
        var bytes = Text.GetBytes(text);
        if (bytes.Length > ushort.MaxValue)
            throw new ArgumentException($"a member field is {bytes.Length} bytes; the limit is {ushort.MaxValue}");
        writer.Write((ushort)bytes.Length);
        writer.Write(bytes);
    }

    /// <summary>After a failed read, returns zeros and never reports the end.</summary>
    private ref struct FieldReader(ReadOnlySpan<byte> bytes)
    {
        private ReadOnlySpan<byte> _rest = bytes;
        private bool _failed;

        public readonly bool IsAtEnd => !_failed && _rest.IsEmpty;

        public byte Byte() => Take(1) is [var value] ? value : (byte)0;

        public ulong UInt64() => Take(8) is { Length: 8 } taken ? BinaryPrimitives.ReadUInt64LittleEndian(taken) : 0;

        public ImmutableArray<Member> Members()
        {
            var members = ImmutableArray.CreateBuilder<Member>();
            for (var left = Count(MinMemberBytes); left > 0 && !_failed; left--)
            {
                var id = new MemberId(UInt64());
                var voterFlag = Byte();
                _failed |= voterFlag > 1;
                members.Add(new Member(id, String(), String(), voterFlag == 1));
            }
            return members.ToImmutable();
        }

        public ImmutableArray<MemberId> Ids()
        {
            var ids = ImmutableArray.CreateBuilder<MemberId>();
            for (var left = Count(8); left > 0; left--)
                ids.Add(new MemberId(UInt64()));
            return ids.ToImmutable();
        }

        private int Count(int minItemBytes)
        {
            var count = Take(4) is { Length: 4 } taken ? BinaryPrimitives.ReadInt32LittleEndian(taken) : 0;
            _failed |= count < 0 || count > _rest.Length / minItemBytes;
            return _failed ? 0 : count;
        }

        private string String()
        {
            var length = Take(2) is { Length: 2 } taken ? BinaryPrimitives.ReadUInt16LittleEndian(taken) : 0;
            try
            {
                return Text.GetString(Take(length));
            }
            catch (DecoderFallbackException)
            {
                _failed = true;
                return "";
            }
        }

        private ReadOnlySpan<byte> Take(int count)
        {
            _failed |= count > _rest.Length;
            if (_failed)
                return [];
            var taken = _rest[..count];
            _rest = _rest[count..];
            return taken;
        }
    }
}
