namespace Orchestrator.Client.Stacks;

/// <summary>The desired state of a stack, as API requests.</summary>
public sealed record StackPlan
{
    public required string Name { get; init; }

    /// <summary>In dependency order.</summary>
    public required ImmutableArray<PlannedService> Services { get; init; }

    /// <summary>Only the networks that are in use.</summary>
    public required ImmutableArray<DesiredNetworkDto> Networks { get; init; }

    public required ImmutableArray<PlannedFile> Secrets { get; init; }

    public required ImmutableArray<PlannedFile> Configs { get; init; }

    /// <summary>DNS names for groups of services, like Kubernetes Services.</summary>
    public ImmutableArray<DesiredServiceNameDto> ServiceNames { get; init; } = [];

    public ImmutableArray<PlannedBackup> Backups { get; init; } = [];

    /// <summary>Gives the policy of a bind mount to the volume or path that takes the mount's place.</summary>
    /// <param name="volume">null to drop the policy</param>
    public StackPlan WithBackupOf(string source, string? volume, string? newSource = null) => this with
    {
        Backups =
        [
            .. Backups.Where(backup => backup.Source != source || volume is not null)
                .Select(backup => backup.Source == source
                    ? backup with { Policy = backup.Policy with { Volume = volume! }, Source = newSource }
                    : backup)
                .DistinctBy(backup => backup.Policy.Volume), // nested paths share a volume
        ],
    };

    /// <summary>The names of the services that the files define, but whose profiles are not enabled.</summary>
    public ImmutableHashSet<string> DisabledServices { get; init; } = [];

    public Semantics Semantics { get; init; }

    /// <summary>Sources of short-form bind mounts that are relative or inside the project's folder.</summary>
    public ImmutableArray<string> LocalFolders { get; init; } = [];

    /// <summary>The project folder: that of the first Compose file.</summary>
    public string Folder { get; init; } = "/";

    /// <summary>Host paths that are relative or inside the project folder, each with its relative form.</summary>
    public ImmutableSortedDictionary<string, string> ProjectPaths { get; init; } =
        ImmutableSortedDictionary<string, string>.Empty;

    /// <summary>The relative forms as the files have them, once <see cref="ProjectPaths"/> holds the paths after which
    /// the volumes are named.</summary>
    public ImmutableSortedDictionary<string, string> WrittenPaths { get; init; } =
        ImmutableSortedDictionary<string, string>.Empty;

    /// <summary>The volumes that the files choose for project paths, by absolute source.</summary>
    public ImmutableSortedDictionary<string, PlannedPathVolume> PathVolumes { get; init; } =
        ImmutableSortedDictionary<string, PlannedPathVolume>.Empty;

    /// <summary>The stack's new path table; null if it does not change.</summary>
    public PathTableDto? PathTable { get; init; }

    /// <summary>The volumes that are initialized with the client's files at a project path.</summary>
    public ImmutableHashSet<string> PopulatedVolumes { get; init; } = [];

    /// <summary>Sources of mounts with <c>rw</c> or <c>read_only: false</c>. With Compose's semantics, those of all
    /// mounts that are not read-only.</summary>
    public ImmutableHashSet<string> ExplicitlyWritable { get; init; } = [];

    /// <summary>Images that have a <c>build</c> section, but are not built by this deployment.</summary>
    public ImmutableHashSet<string> BuildableImages { get; init; } = [];

    public StackSourceDto? Source { get; init; }

    public ImmutableArray<VariableUseDto> Variables { get; init; } = [];

    /// <summary>The images of the services that have <c>build</c>, but no <c>image</c>.</summary>
    public ImmutableHashSet<string> GeneratedImages { get; init; } = [];

    public required ImmutableArray<ComposeProblem> Warnings { get; init; }
}

public sealed record PlannedService : DesiredServiceDto
{
    public PlannedService(string key, ServiceSpecDto spec, SourceLocation source) =>
        (Key, Spec, Source, Location) = (key, spec, source, $"{source}");

    public SourceLocation Source { get; }

    /// <summary>Null unless the image is to be built.</summary>
    public PlannedBuild? Build { get; init; }
}

/// <param name="Image"><c>name:tag</c></param>
public sealed record PlannedBuild(string Image, ImmutableArray<string> Arguments)
{
    /// <summary>The builds of the <c>service:</c> contexts, which must precede this one.</summary>
    public ImmutableArray<PlannedBuild> Bases { get; init; } = [];

    /// <summary>For the standard input of <c>docker build</c>; null if the Dockerfile is a file.</summary>
    public string? InlineDockerfile { get; init; }

    /// <summary>For the environment of <c>docker build</c>: the values of secrets.</summary>
    public IReadOnlyDictionary<string, string> Variables { get; init; } = ImmutableDictionary<string, string>.Empty;
}

/// <summary>The volume that a mount's key chooses for its project path.</summary>
public sealed record PlannedPathVolume(string Name, SourceLocation Location)
{
    public const string Key = "x-swarmnet-volume";
}

/// <param name="Origin">the Kubernetes object that declares the policy; empty in a Compose file</param>
public sealed record PlannedBackup(BackupPolicyDto Policy, SourceLocation Location, string Origin = "")
{
    /// <summary>The source of the bind mount that has the policy; null for that of a volume.</summary>
    public string? Source { get; init; }
}

/// <summary>A secret or a config.</summary>
/// <param name="Request">null for an external object, which must exist</param>
public sealed record PlannedFile(string Name, TaskFileSpecDto? Request, SourceLocation Location)
{
    /// <inheritdoc cref="DesiredFileDto.Equivalent"/>
    public EquivalentDataDto? Equivalent { get; init; }
}
