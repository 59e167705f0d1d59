using MessagePack;

namespace Orchestrator.Core.Model;

/// <summary>
/// For a replicated database with one volume per replica: the replica in which a backup's dump or restore command runs.
/// A lineage is an ID of the data itself: it survives moves and restores, but changes when a volume is reset.
/// </summary>
[MessagePackObject]
public sealed record BackupReplica
{
    /// <summary>Its volume, without the namespace. Until a restore starts: the user's choice, or empty.</summary>
    [Key(0)] public string Volume { get; init; } = "";

    /// <summary>For a backup: the database's lineage, which is the same whichever replica is dumped.</summary>
    [Key(1)] public string Lineage { get; init; } = "";

    /// <summary>The lineage of each replica's volume. Once none is left, the database gets a new lineage.</summary>
    [Key(2)] public ImmutableArray<string> Copies { get; init; } = [];

    /// <summary>The volume names of the replicas in which this backup has failed.</summary>
    [Key(3)] public ImmutableArray<string> Failed { get; init; } = [];
}
