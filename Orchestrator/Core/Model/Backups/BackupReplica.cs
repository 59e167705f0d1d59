using MessagePack;

namespace Orchestrator.Core.Model;

/// <summary>The replica that runs the dump or restore command, in a database with one volume per replica.</summary>
/// <remarks>A data ID is like a PostgreSQL system identifier: it survives moves and restores, and changes when a volume
/// is reset.</remarks>
[MessagePackObject]
public sealed record BackupReplica
{
    /// <summary>The replica's volume name, without the namespace. Until a restore starts, this is the volume that the
    /// user chose, or empty.</summary>
    [Key(0)] public string Volume { get; init; } = "";

    /// <summary>For a backup: the data ID of the whole database, which is the same for every replica.</summary>
    [Key(1)] public string LineageId { get; init; } = "";

    /// <summary>The data IDs of the replicas' volumes. If a later backup finds none of them in a running replica, the
    /// database gets a new data ID.</summary>
    [Key(2)] public ImmutableArray<string> VolumeLineageIds { get; init; } = [];

    /// <summary>The volume names of the replicas in which this backup has failed.</summary>
    [Key(3)] public ImmutableArray<string> Failed { get; init; } = [];
}
