namespace Orchestrator.NodeAgent.Runtime.Processes;

/// <summary>A host directory that a task sees at another path.</summary>
/// <param name="Target">absolute and normalized</param>
internal sealed record MountPlan(string Source, string Target)
{
    private const int Fields = 6;

    internal bool ReadOnly { get; init; }

    /// <summary>Relative to <see cref="Source"/>; a missing one is created as a directory.</summary>
    internal string Subpath { get; init; } = "";

    /// <summary>The engine name of a named volume; empty for other directories.</summary>
    internal string Volume { get; init; } = "";

    /// <summary>The id that the volume had when the task was prepared.</summary>
    internal string VolumeId { get; init; } = "";

    internal string Directory => Path.Join(Source, Subpath);

    internal IEnumerable<string> ToFields() => [Source, Target, ReadOnly ? "ro" : "rw", Subpath, Volume, VolumeId];

    internal static ImmutableArray<MountPlan> Read(ImmutableArray<string> fields) => fields.IsEmpty ? [] :
    [
        .. fields.Chunk(Fields).Select(row => new MountPlan(row[0], row[1])
        {
            ReadOnly = row[2] == "ro", Subpath = row[3], Volume = row[4], VolumeId = row[5],
        }),
    ];
}
