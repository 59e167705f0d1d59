using MessagePack;
using Orchestrator.Core.Primitives;

namespace Orchestrator.Raft;

/// <summary>The Raft snapshot of <see cref="ClientSessions"/>, which deduplicates retried commands.</summary>
[MessagePackObject]
public sealed record SerializedSessions
{
    /// <summary>The highest log index that the client of an expired session used.</summary>
    [Key(0)] public ulong ExpiredThrough { get; init; }

    /// <summary>Least recently used first.</summary>
    [Key(1)] public ImmutableArray<SerializedClient> Clients { get; init; } = [];
}

/// <summary>The snapshot of one <see cref="ClientSession"/>. High and Low are the halves of its 128-bit ID.</summary>
[MessagePackObject]
public sealed record SerializedClient
{
    [Key(0)] public ulong High { get; init; }

    [Key(1)] public ulong Low { get; init; }

    [Key(2)] public ulong LastUsed { get; init; } // a log index

    /// <summary>Results below this sequence number were dropped.</summary>
    [Key(3)] public ulong LowWatermark { get; init; }

    [Key(4)] public ImmutableArray<SerializedResult> Results { get; init; } = [];

    internal UInt128 Id => new(High, Low);

    internal static SerializedClient Of(ClientSession session) => new()
    {
        High = (ulong)(session.Client >> 64),
        Low = (ulong)session.Client,
        LastUsed = session.LastUsed,
        LowWatermark = session.LowWatermark,
        Results = [.. session.Results.Select(result => SerializedResult.Of(result.Key, result.Value))],
    };

    internal void RestoreResultsInto(ClientSession session)
    {
        session.DropBelow(LowWatermark);
        foreach (var result in Results)
            session.Add(result.Sequence, result.ToApplied(), int.MaxValue);
    }
}

[MessagePackObject]
public sealed record SerializedResult
{
    [Key(0)] public ulong Sequence { get; init; }

    [Key(1)] public ulong Index { get; init; }

    /// <summary>Why the state machine rejected the command; null if it accepted it.</summary>
    [Key(2)] public RefusalKind? Refusal { get; init; }

    [Key(3)] public string Subject { get; init; } = ""; // the object that caused the rejection, as table/key

    internal static SerializedResult Of(ulong sequence, Applied applied) => new()
    {
        Sequence = sequence,
        Index = applied.Index,
        Refusal = applied.Rejection?.Kind,
        Subject = applied.Rejection?.Subject ?? "",
    };

    internal Applied ToApplied() => new(Index, Refusal is { } kind ? new Rejection(kind, Subject) : null);
}
