using System.Buffers.Binary;
using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Tests.Unit.Simulation.Raft;

/// <summary>A state machine command: appends the value to the key's history.</summary>
/// <param name="Sequence">Numbers the client's operations. A retry has the same number.</param>
/// <param name="Padding">The number of filler bytes.</param>
internal readonly record struct Command(int Client, int Sequence, int Key, int Value, int Padding)
{
    private const int Size = 4 * sizeof(int);

    public ReadOnlyMemory<byte> Encode()
    {
        var bytes = new byte[Size + Padding];
        BinaryPrimitives.WriteInt32LittleEndian(bytes, Client);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(4), Sequence);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(8), Key);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(12), Value);
        return bytes;
    }

    public static Command Decode(ReadOnlyMemory<byte> payload)
    {
        var bytes = payload.Span;
        return new Command(
            BinaryPrimitives.ReadInt32LittleEndian(bytes), BinaryPrimitives.ReadInt32LittleEndian(bytes[4..]),
            BinaryPrimitives.ReadInt32LittleEndian(bytes[8..]), BinaryPrimitives.ReadInt32LittleEndian(bytes[12..]),
            bytes.Length - Size);
    }
}

/// <summary>The result of applying an entry.</summary>
/// <param name="Command">Null if the entry is not a command.</param>
/// <param name="HadEffect">False for a duplicate command, or if there is no command.</param>
/// <param name="Value">The key's value afterwards.</param>
internal readonly record struct Outcome(LogEntry Entry, Command? Command, bool HadEffect, ulong Value);
