namespace Orchestrator.Core.Model;

/// <summary>The replica that runs the dump or restore command, in a database with one volume per replica.</summary>
/// <remarks>A lineage ID tells which snapshots hold the same data, like a PostgreSQL system identifier. It survives
/// moves and restores, and changes on a reset. Each volume has one, and so does the database as a whole.</remarks>
[MessagePackObject]
public sealed record BackupReplica
{
    /// <summary>The replica's volume name, without the namespace. Until a restore starts, this is the volume that the
    /// user chose, or empty.</summary>
    [Key(0)] public string Volume { get; init; } = "";

    /// <summary>For a backup: the database's lineage ID, which does not depend on the replica that is dumped.</summary>
    [Key(1)] public string LineageId { get; init; } = "";

    /// <summary>The lineage IDs of the replicas' volumes. The next backup reuses <see cref="LineageId"/> only if a
    /// running replica still has one of them. Otherwise, all the data has been replaced.</summary>
    [Key(2)] public ImmutableArray<string> VolumeLineageIds { get; init; } = [];

    /// <summary>The volume names of the replicas in which this backup has failed.</summary>
    [Key(3)] public ImmutableArray<string> Failed { get; init; } = [];
}
