namespace Orchestrator.Contracts;

/// <summary>Asks the managers to pin a stack's services to the nodes that have their bind mount sources, like node
/// affinity. The client sends it before the services. The project folder contains the Compose file.</summary>
public sealed record PathBindRequestDto
{
    /// <summary>All services of the stack, as they will be sent.</summary>
    public IReadOnlyList<ServiceSpecDto>? Services { get; set; }

    /// <summary>Sources given relative to the project folder: maps each absolute path to the relative one.</summary>
    public IReadOnlyDictionary<string, string>? Paths { get; set; }

    /// <summary>The project folder is on the host of the manager that receives the request.</summary>
    public bool Local { get; set; }

    /// <summary>The host name of a remote client. A node of this name is tried first.</summary>
    public string? Hostname { get; set; }
}

/// <summary>The host paths that pin services to nodes, for a namespace, a node or one request.</summary>
public sealed record BoundPathsDto
{
    /// <summary>The paths of each service are ordered newest first.</summary>
    public IReadOnlyList<BoundPathDto> Paths { get; set; } = [];

    public IReadOnlyList<string> Warnings { get; set; } = [];

    /// <summary>True when listing a namespace. Released clients upload no files without it.</summary>
    public bool AcceptsUploads { get; set; }

    /// <summary>The path table of the stack that a listing names.</summary>
    public IReadOnlyList<RecordedPathDto>? Recorded { get; set; }
}

/// <summary>Records where the data of a stack's project paths is, for the stack's next deployment.</summary>
public sealed record PathTableDto
{
    /// <summary>Required, because it replaces the stored list.</summary>
    public IReadOnlyList<RecordedPathDto>? Paths { get; set; }
}

public sealed record RecordedPathDto
{
    /// <summary>Relative to the project folder, as in the last deployment that had the path.</summary>
    public string Path { get; set; } = "";

    /// <summary>Absolute: on that deployment's client for a volume, and on the node for a bind mount.</summary>
    public string Source { get; set; } = "";

    /// <summary>The project path after which the volume is named; empty for a bind mount.</summary>
    public string VolumePath { get; set; } = "";
}

public sealed record BoundPathDto
{
    /// <summary>The service may have been removed.</summary>
    public string Service { get; set; } = "";

    public string Source { get; set; } = "";

    /// <summary>Relative to the project folder; empty if unknown.</summary>
    public string Name { get; set; } = "";

    /// <summary>The host name of the node that the service is pinned to.</summary>
    public string Node { get; set; } = "";

    /// <summary>The node is the manager that sent this response.</summary>
    public bool Local { get; set; }

    public bool Writable { get; set; }

    /// <summary>A task has run on the node, or a user has chosen it.</summary>
    public bool Confirmed { get; set; }

    /// <summary>The volume into which a move or a restore has put the files; absent if they are at the path.</summary>
    public string? Volume { get; set; }

    /// <summary>Tasks may have written to <see cref="Volume"/>.</summary>
    public bool MayHaveData { get; set; }
}

/// <summary>The result of searching all nodes for some host paths.</summary>
public sealed record PathNodesDto
{
    /// <summary>The host names of the nodes that have all the paths.</summary>
    public IReadOnlyList<string> Nodes { get; set; } = [];

    /// <summary>The host names of the nodes where a path is missing or an empty folder.</summary>
    public IReadOnlyList<string> EmptyNodes { get; set; } = [];

    /// <summary>The IDs of the nodes where all paths exist, even as empty folders.</summary>
    public IReadOnlyList<string> ExistsOn { get; set; } = [];

    /// <summary>Every node of the cluster has responded.</summary>
    public bool IsComplete { get; set; }

    /// <summary>No responding node has a socket, device or shared file system there. False if none responded.</summary>
    public bool OnLocalDisk { get; set; }

    /// <summary>Only with <c>changes</c>: the path is bound, and its files have not changed since then.</summary>
    public bool? IsUnchanged { get; set; }
}

/// <summary>Describes the project files that a client is about to upload for a volume, without their content.</summary>
public sealed record UploadCheckDto
{
    public string? Volume { get; set; }

    /// <summary>The name of the secret that would hold the files.</summary>
    public string? Secret { get; set; }

    /// <summary>Relative to the volume's root, as are the files.</summary>
    public IReadOnlyList<string>? Folders { get; set; }

    public IReadOnlyList<string>? Files { get; set; }
}

public sealed record UploadVerdictDto
{
    /// <summary>The volume started empty, and has the data of a task. It would not take the files.</summary>
    public bool HasOnlyData { get; set; }
}

[JsonSerializable(typeof(UploadCheckDto))]
[JsonSerializable(typeof(UploadVerdictDto))]
[JsonSerializable(typeof(PathNodesDto))]
[JsonSerializable(typeof(PathBindRequestDto))]
[JsonSerializable(typeof(BoundPathsDto))]
[JsonSerializable(typeof(PathTableDto))]
[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
public sealed partial class PathJson : JsonSerializerContext
{
    public static PathJson Wire { get; } = new(WireJson.CopyOptions());
}
