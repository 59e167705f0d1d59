namespace Orchestrator.Core.Model;

/// <summary>Checks whether a kept volume would hide files of an image. The agent sends one
/// <see cref="ImageFilesReport"/> frame, or none if it cannot read one of the two images.</summary>
[MessagePackObject]
public sealed record ImageFilesStreamRequest : StreamRequest
{
    /// <summary>The engine's name of the kept volume.</summary>
    [Key(0)] public required string Volume { get; init; }

    [Key(1)] public required ImageVolumeOwner Owner { get; init; }

    /// <summary>The targets of the container's mounts. Those inside the volume hide the files of any image.</summary>
    [Key(2)] public ImmutableArray<string> Targets { get; init; } = [];

    [Key(3)] public required string Image { get; init; }
    [Key(4)] public PullPolicy Pull { get; init; }
    [Key(5)] public string RegistryAuth { get; init; } = "";
    [Key(6)] public required ServiceId ServiceId { get; init; }
    [Key(7)] public string Namespace { get; init; } = "";
}

[MessagePackObject]
public sealed record ImageFilesReport
{
    /// <summary>The image has files at the path, and they differ from those of the image that filled the volume.
    /// </summary>
    [Key(0)] public bool HasOtherFiles { get; init; }
}
