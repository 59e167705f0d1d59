namespace Orchestrator.Raft.Algorithm;

/// <param name="Index">1 for the first, then without gaps</param>
/// <param name="Term">never decreases from one entry to the next</param>
internal readonly record struct LogEntry(ulong Index, ulong Term, EntryKind Kind, ReadOnlyMemory<byte> Payload)
{
    public LogPosition Position => new(Index, Term);
}

/// <summary>The payload type. The numbers are stored and sent, and must never change.</summary>
internal enum EntryKind : byte
{
    Command = 1,

    /// <summary>The no-op entry with which a leader begins its term.</summary>
    Empty = 2,

    /// <summary>The whole new <see cref="Membership"/>.</summary>
    Membership = 3,
}

/// <summary>A log position. Two logs with an entry at the same position are identical up to it.</summary>
/// <param name="Index">0 = before the first entry</param>
/// <param name="Term">term of the entry at <paramref name="Index"/>; 0 at index 0</param>
public readonly record struct LogPosition(ulong Index, ulong Term);
