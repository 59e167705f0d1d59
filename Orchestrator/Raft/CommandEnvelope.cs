using System.Buffers.Binary;

namespace Orchestrator.Raft;

/// <summary>A command in the log, with the client ID and sequence number that deduplicate it.</summary>
/// <remarks>Little-endian layout: marker, version and flags (1 byte each), client ID (16 bytes), start index, sequence,
/// lowest outstanding and term (8 bytes each), then the command. No MessagePack value begins with the marker byte,
/// which distinguishes envelopes from bare commands.</remarks>
internal readonly record struct CommandEnvelope
{
    public const int HeaderSize = 51;

    public const byte Mark = 0xC1;

    /// <summary>A <see cref="FenceTerm"/> that matches no entry, so the command has no effect.</summary>
    public const ulong NoTerm = ulong.MaxValue;

    private const byte Version = 1;
    private const byte RetryFlag = 1;

    /// <summary>Random for each start of a proposer.</summary>
    public required UInt128 Client { get; init; }

    /// <summary>The client's start index: its first command comes after this log index.</summary>
    public ulong StartIndex { get; init; }

    /// <summary>Starts at 1 for each client. A retry repeats the sequence number of the original command.</summary>
    public required ulong Sequence { get; init; }

    /// <summary>The client will never again need a result below this sequence number.</summary>
    public ulong LowestOutstanding { get; init; }

    /// <summary>Another copy may be in the log already.</summary>
    public bool IsRetry { get; init; }

    /// <summary>The command is rejected unless its entry has this term; 0 accepts any term.</summary>
    public ulong FenceTerm { get; init; }

    public required ReadOnlyMemory<byte> Command { get; init; }

    public static bool IsEnvelope(ReadOnlySpan<byte> payload) => payload is [Mark, ..];

    public byte[] Encode()
    {
        var bytes = new byte[HeaderSize + Command.Length];
        bytes[0] = Mark;
        bytes[1] = Version;
        bytes[2] = IsRetry ? RetryFlag : (byte)0;
        BinaryPrimitives.WriteUInt128LittleEndian(bytes.AsSpan(3), Client);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(19), StartIndex);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(27), Sequence);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(35), LowestOutstanding);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(43), FenceTerm);
        Command.CopyTo(bytes.AsMemory(HeaderSize));
        return bytes;
    }

    public static CommandEnvelope Decode(ReadOnlyMemory<byte> payload)
    {
        var bytes = payload.Span;
        if (bytes.Length < HeaderSize || bytes[0] != Mark)
            throw new InvalidDataException($"{bytes.Length} bytes are not a valid command envelope");
        if (bytes[1] != Version)
            throw new InvalidDataException(
                $"the command envelope has version {bytes[1]}, but this swarmnet supports version {Version}");
        return new CommandEnvelope
        {
            IsRetry = (bytes[2] & RetryFlag) != 0,
            Client = BinaryPrimitives.ReadUInt128LittleEndian(bytes[3..]),
            StartIndex = BinaryPrimitives.ReadUInt64LittleEndian(bytes[19..]),
            Sequence = BinaryPrimitives.ReadUInt64LittleEndian(bytes[27..]),
            LowestOutstanding = BinaryPrimitives.ReadUInt64LittleEndian(bytes[35..]),
            FenceTerm = BinaryPrimitives.ReadUInt64LittleEndian(bytes[43..]),
            Command = payload[HeaderSize..],
        };
    }
}
