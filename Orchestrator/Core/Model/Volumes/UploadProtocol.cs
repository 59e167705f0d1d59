namespace Orchestrator.Core.Model;

/// <summary>Checks whether a volume would take an upload of project files, of which only the names are sent. The agent
/// sends one <see cref="UploadReport"/> frame, or none if it cannot read the volume.</summary>
[MessagePackObject]
public sealed record UploadStreamRequest : StreamRequest
{
    [Key(0)] public required VolumeReference Volume { get; init; }

    /// <summary>Relative to the volume's root, as are the files.</summary>
    [Key(1)] public ImmutableArray<string> Folders { get; init; } = [];

    [Key(2)] public ImmutableArray<string> Files { get; init; } = [];
}

[MessagePackObject]
public sealed record UploadReport
{
    /// <summary>The volume started empty, and has the data of a task. It takes no upload.</summary>
    [Key(0)] public bool HasOnlyData { get; init; }
}
