using MessagePack;
using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Raft.Transport;

/// <summary>First frame of a stream from one member to another.</summary>
[MessagePackObject]
public sealed record PeerHello
{
    /// <summary>POST: a <see cref="PeerHello"/>, then <see cref="PeerFrame"/>s. The response has no body.</summary>
    public const string Path = "/swarmnet/v1/raft";

    public const int CurrentProtocol = 1;

    public const int MaxBytes = 1024;

    [Key(0)] public int Protocol { get; init; }

    /// <summary>Member ids; every message of the stream is from the first to the second.</summary>
    [Key(1)] public ulong From { get; init; }

    [Key(2)] public ulong To { get; init; }

    /// <summary>A random ID of the Raft group that changes on forced recovery, to reject earlier members.</summary>
    [Key(3)] public ulong Incarnation { get; init; }

    /// <summary>The sender's <c>ip:port</c> for replies, which a lagging receiver may not know. May be empty.</summary>
    [Key(4)] public string Address { get; init; } = "";

    /// <summary>The latest command format that the sender reads. The default applies if it sends none.</summary>
    [Key(5)] public int Format { get; init; } = 4;
}

/// <summary>The wire form of a <see cref="Message"/>, which documents the fields. Each kind uses only some.</summary>
[MessagePackObject]
public sealed record PeerFrame
{
    [Key(0)] public PeerFrameKind Kind { get; init; }

    [Key(1)] public ulong Term { get; init; }

    /// <summary>The index of the message's log position. A ReadIndex reply has an index but no index term.</summary>
    [Key(2)] public ulong Index { get; init; }

    [Key(3)] public ulong IndexTerm { get; init; }

    [Key(4)] public ulong Commit { get; init; }

    [Key(5)] public ulong ReadRound { get; init; } // ReadIndex: matches an append with its reply

    [Key(6)] public ulong RequestId { get; init; } // a request ID that the reply echoes

    /// <summary>Granted, accepted or installed. In a vote request: part of a leadership transfer.</summary>
    [Key(7)] public bool Flag { get; init; }

    /// <summary>Contiguous entries after the position.</summary>
    [Key(8)] public ImmutableArray<PeerEntry> Entries { get; init; } = [];

    /// <summary>A snapshot chunk or a forwarded command.</summary>
    [Key(9)] public ReadOnlyMemory<byte> Bytes { get; init; }

    [Key(10)] public long Offset { get; init; }

    [Key(11)] public long Total { get; init; } // the snapshot's size

    [Key(12)] public ReadOnlyMemory<byte> Membership { get; init; }

    [Key(13)] public ulong Rejected { get; init; } // the index that an append reply rejects

    /// <summary>A <see cref="ProposeResult"/>.</summary>
    [Key(14)] public int Reason { get; init; }

    [Key(15)] public ulong Acknowledged { get; init; } // the index that the receiver has confirmed as durable

    [Key(16)] public ImmutableArray<ulong> Stalled { get; init; } = []; // member ids
}

/// <summary>A log entry. Its index follows from its position in the frame.</summary>
[MessagePackObject]
public sealed record PeerEntry
{
    [Key(0)] public ulong Term { get; init; }

    /// <summary>An <see cref="EntryKind"/>.</summary>
    [Key(1)] public int Kind { get; init; }

    [Key(2)] public ReadOnlyMemory<byte> Payload { get; init; }
}

/// <summary>The numbers are sent to peers and must never change.</summary>
public enum PeerFrameKind
{
    Unknown = 0,
    PreVote = 1,
    PreVoteReply = 2,
    Vote = 3,
    VoteReply = 4,
    Append = 5,
    AppendReply = 6,
    SnapshotChunk = 7,
    SnapshotReply = 8,
    TimeoutNow = 9,
    Forward = 10,
    ForwardRejected = 11,
    ReadIndex = 12,
    ReadIndexReply = 13,
}
