using MessagePack;

namespace Orchestrator.Raft.Transport;

/// <summary>A manager's clock and peer connectivity, for diagnostics by another manager.</summary>
[MessagePackObject]
public sealed record PeerLinks
{
    /// <summary>GET, with a manager's certificate.</summary>
    public const string Path = "/swarmnet/v1/raft/links";

    public const int MaxBytes = 64 * 1024;

    /// <summary>The responder's clock at the time of the response.</summary>
    [Key(0)] public DateTimeOffset Now { get; init; }

    /// <summary>The IDs of the members that it is connected to. A leader lists only those that also respond.</summary>
    [Key(1)] public ImmutableArray<ulong> Reached { get; init; } = [];
}
