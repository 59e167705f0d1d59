using MessagePack;

namespace Orchestrator.Core.Model;

/// <summary>
/// The database replica in which a dump command runs, if each replica has its own volume of the same data. A lineage is
/// an ID for a volume's data that survives moves and restores.
/// </summary>
[MessagePackObject]
public sealed record BackupReplica
{
    /// <summary>The replica's, without the namespace. Until a restore starts: a user's choice, or empty.</summary>
    [Key(0)] public string Volume { get; init; } = "";

    /// <summary>For a backup, the lineage of the data that the replicas share.</summary>
    [Key(1)] public string Lineage { get; init; } = "";

    /// <summary>The lineages of the replicas' own volumes. The shared lineage lasts while one of them does.</summary>
    [Key(2)] public ImmutableArray<string> Copies { get; init; } = [];

    /// <summary>The volume names of the replicas in which this backup has failed.</summary>
    [Key(3)] public ImmutableArray<string> Failed { get; init; } = [];
}
