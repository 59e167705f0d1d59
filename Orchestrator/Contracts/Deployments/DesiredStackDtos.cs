namespace Orchestrator.Contracts;

/// <summary>A stack as its files describe it. A manager compares it with one snapshot of the cluster.</summary>
public sealed record DesiredStackDto
{
    public const int MaxBytes = 128 * 1024 * 1024;

    public const string Swarm = "swarm";
    public const string Compose = "compose";
    public const string Kubernetes = "kubernetes";

    public IReadOnlyList<DesiredNamespaceDto> Namespaces { get; set; } = [];

    /// <summary>One of the constants above; absent for a Compose file that states none.</summary>
    public string? Semantics { get; set; }

    /// <summary>Limits the deployment to these services and the one-shots that they await.</summary>
    public IReadOnlyList<string>? Only { get; set; }

    /// <summary>Remove the stack's objects that the document lacks.</summary>
    public bool Prune { get; set; }

    /// <summary>As <c>--resolve-image</c>: <c>always</c>, <c>changed</c> or <c>never</c>.</summary>
    public string? ResolveImages { get; set; }

    /// <summary>The images that were built for this deployment, by their names in the specs. The client pushes each
    /// under its namespace's private name.</summary>
    public IReadOnlyDictionary<string, BuiltImageDto>? BuiltImages { get; set; }

    /// <summary>The images of services that state none. Only a build of the stack provides them.</summary>
    public IReadOnlyList<string>? GeneratedImages { get; set; }

    /// <summary><c>NAMESPACE/STACK</c>: each service gets the images that its namesake runs there.</summary>
    public string? ImagesFrom { get; set; }

    /// <summary>The images that have a <c>build</c> section, but were not built.</summary>
    public IReadOnlyList<string>? BuildableImages { get; set; }

    /// <summary>Apply only the plan with this <see cref="StackPlanDto.Id"/>, or fail with <c>deployment_outdated</c>.
    /// </summary>
    public string? Plan { get; set; }

    /// <summary>The project paths that stay bind mounts. Its services are ignored.</summary>
    public PathBindRequestDto? BoundPaths { get; set; }

    /// <summary>The bound paths, and those on shared file systems: each absolute source with its relative form.
    /// </summary>
    public IReadOnlyDictionary<string, string>? ProjectPaths { get; set; }

    /// <summary>Absent if the stack's table does not change.</summary>
    public PathTableDto? PathTable { get; set; }

    /// <summary>The volumes that must get the uploaded project files, or else the deployment fails.</summary>
    public IReadOnlyList<string>? PopulatedVolumes { get; set; }

    /// <summary>Also report where the tasks of new services would run.</summary>
    public bool Placement { get; set; }

    /// <summary>Report the values of changed variables and commands. Needs the permission to update services.</summary>
    public bool ShowValues { get; set; }

    /// <summary>The Raft index (<see cref="FeaturesDto.Index"/>) from before the client read the stack, if it has. The
    /// request fails with <c>deployment_outdated</c> if another deployment has changed the stack since.</summary>
    public ulong? Basis { get; set; }

    public IReadOnlyList<ProjectFilesDto>? ProjectFiles { get; set; }

    /// <summary>For the history: the Git commit of the deployed files.</summary>
    public GitCommitDto? Commit { get; set; }

    /// <summary>For the history: the login name on the client's host. Ignored for an authenticated user.</summary>
    public string? ClientLogin { get; set; }
}

public sealed record BuiltImageDto
{
    /// <summary>As in the reference of a pushed image.</summary>
    public string Digest { get; set; } = "";

    public PlatformDto? Platform { get; set; }

    /// <summary>The paths of its <c>VOLUME</c> instructions.</summary>
    public IReadOnlyList<string> Volumes { get; set; } = [];
}

public sealed record DesiredNamespaceDto
{
    /// <summary>Absent for the namespace of the request.</summary>
    public string? Name { get; set; }

    /// <summary>Create the namespace if it is missing.</summary>
    public bool Create { get; set; }

    /// <summary>An absent limit stays as it is, and -1 removes one.</summary>
    public QuotaDto? Quota { get; set; }

    /// <summary>In dependency order.</summary>
    public IReadOnlyList<DesiredServiceDto> Services { get; set; } = [];

    public IReadOnlyList<DesiredNetworkDto> Networks { get; set; } = [];

    public IReadOnlyList<DesiredFileDto> Secrets { get; set; } = [];

    public IReadOnlyList<DesiredFileDto> Configs { get; set; } = [];

    public IReadOnlyList<DesiredServiceNameDto> ServiceNames { get; set; } = [];

    public IReadOnlyList<DesiredBackupPolicyDto> BackupPolicies { get; set; } = [];

    /// <summary>The services whose profiles are not enabled. They are neither updated nor pruned.</summary>
    public IReadOnlyList<string> DisabledServices { get; set; } = [];

    /// <summary>The objects to remove even without pruning.</summary>
    public IReadOnlyList<RemovalDto> Removals { get; set; } = [];

    /// <summary>Stored with the revision.</summary>
    public StackSourceDto? Source { get; set; }

    /// <summary>An unset variable that would empty a deployed value fails the deployment.</summary>
    public IReadOnlyList<VariableUseDto> Variables { get; set; } = [];
}

public record DesiredServiceDto
{
    /// <summary>Its secrets and configs are looked up by name.</summary>
    public ServiceSpecDto Spec { get; set; } = new();

    /// <summary>For errors: the service's name in the file.</summary>
    public string? Key { get; set; }

    /// <summary>For errors, such as <c>compose.yaml:7</c>.</summary>
    public string? Location { get; set; }

    /// <summary>The value of the header <c>X-Registry-Auth</c>; absent to keep the stored credentials.</summary>
    public string? RegistryAuth { get; set; }

    /// <summary>If the service is new, its first run may show that it is a setup step.</summary>
    public bool MayFinish { get; set; }

    /// <summary>If a manifest has no replica count, the present one is raised to at least this.</summary>
    public ulong? MinReplicas { get; set; }

    /// <summary>With Compose's semantics: the services whose mounts this one gets too.</summary>
    public IReadOnlyList<VolumeSourceDto>? VolumesFrom { get; set; }

    /// <summary>With Compose's semantics: the services whose changes also replace this one's tasks.</summary>
    public IReadOnlyList<string>? RestartsWith { get; set; }
}

/// <summary>An entry of <c>volumes_from</c>.</summary>
public sealed record VolumeSourceDto
{
    public string Service { get; set; } = "";

    public bool ReadOnly { get; set; }
}

public sealed record DesiredNetworkDto
{
    public string Name { get; set; } = "";

    /// <summary>Absent for an external network, which must exist.</summary>
    public NetworkCreateDto? Spec { get; set; }

    public string? Location { get; set; }

    /// <summary>It belongs to no stack: it is created if it is missing, and otherwise used as it is.</summary>
    public bool Shared { get; set; }

    /// <summary>The files do not state whether it is attachable, so an existing network may differ.</summary>
    public bool AttachableByDefault { get; set; }
}

/// <summary>A secret or a config.</summary>
public sealed record DesiredFileDto
{
    public string Name { get; set; } = "";

    /// <summary>Absent for an external object, which must exist.</summary>
    public TaskFileSpecDto? Spec { get; set; }

    public string? Location { get; set; }

    /// <summary>If set, a stored secret with this data or that of the spec stays as it is, with its labels.</summary>
    public EquivalentDataDto? Equivalent { get; set; }
}

public sealed record EquivalentDataDto
{
    public ReadOnlyMemory<byte> Data { get; set; }

    /// <summary>Reported if the secret has this data instead of that of the spec.</summary>
    public string? Warning { get; set; }
}

public sealed record DesiredServiceNameDto
{
    public ServiceNameSpecDto Spec { get; set; } = new();

    public string? Location { get; set; }
}

public sealed record DesiredBackupPolicyDto
{
    public BackupPolicyDto Spec { get; set; } = new();

    public string? Location { get; set; }
}

public sealed record RemovalDto
{
    /// <summary>As in <see cref="StackChangeDto.Kind"/>, except for networks and namespaces.</summary>
    public string Kind { get; set; } = "";

    public string Name { get; set; } = "";
}
