using MessagePack;

namespace Orchestrator.Core.Model;

/// <summary>The member of a replicated service in which the run of a slot template executes its command.</summary>
[MessagePackObject]
public sealed record BackupMember
{
    /// <summary>A plain name. Before a restore is admitted, the member that the user named, or empty.</summary>
    [Key(0)] public string Volume { get; init; } = "";

    /// <summary>Of a backup: the lineage of the data that the members share.</summary>
    [Key(1)] public string Lineage { get; init; } = "";

    /// <summary>The lineages of the members' own copies. The shared lineage lasts while one of them does.</summary>
    [Key(2)] public ImmutableArray<string> Copies { get; init; } = [];

    /// <summary>The members in which this backup has failed.</summary>
    [Key(3)] public ImmutableArray<string> Failed { get; init; } = [];
}
