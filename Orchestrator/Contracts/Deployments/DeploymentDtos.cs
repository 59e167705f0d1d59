namespace Orchestrator.Contracts;

/// <summary>The removals of services to validate, in the preferred order.</summary>
public sealed record DeploymentDto
{
    public IReadOnlyList<DeploymentRequestDto>? Requests { get; set; }
}

public sealed record DeploymentRequestDto
{
    public const string RemoveService = "remove service";

    /// <summary>Must be <see cref="RemoveService"/>.</summary>
    public string? Action { get; set; }

    /// <summary>Null for the namespace of the enclosing request.</summary>
    public string? Namespace { get; set; }

    /// <summary>The service's name or ID.</summary>
    public string? Name { get; set; }

    /// <summary>If the removal is rejected, the error is reported and the others continue.</summary>
    public bool Optional { get; set; }
}

public sealed record DeploymentPlanDto
{
    /// <summary>The indexes of the requests in an order that works; empty if there is none.</summary>
    public IReadOnlyList<int> Order { get; set; } = [];

    /// <summary>One for each request.</summary>
    public IReadOnlyList<DeploymentResultDto> Results { get; set; } = [];
}

public sealed record DeploymentStatusDto
{
    public const string Running = "running";
    public const string Paused = "paused";
    public const string Succeeded = "succeeded";
    public const string Failed = "failed";
    public const string Superseded = "superseded";

    /// <summary>One of the constants above. <c>paused</c> means that canaries await their promotion.</summary>
    public string State { get; set; } = "";

    /// <summary>What the deployment waits for, why it has failed, or which revision has superseded it.</summary>
    public string? Message { get; set; }

    /// <summary><c>monitoring</c> if all tasks are ready, and only a stated monitor period remains.</summary>
    public string? Code { get; set; }

    /// <summary>How to remedy the failure, if its cause is known.</summary>
    public string? Hint { get; set; }

    /// <summary>After a failure: whether the stack has a revision to roll back to.</summary>
    public bool? CanRollBack { get; set; }

    /// <summary>The number of the revision that has superseded this one.</summary>
    public ulong? Successor { get; set; }

    public IReadOnlyList<string>? Warnings { get; set; }
}

/// <summary>A service's last deployed image, which the client reuses when it redeploys without building.</summary>
public sealed record DeployedImageDto
{
    public string Service { get; set; } = "";

    /// <summary>The image name in the Compose file.</summary>
    public string Name { get; set; } = "";

    public string Image { get; set; } = "";

    public IReadOnlyList<PlatformDto>? Platforms { get; set; }

    public bool Built { get; set; }

    /// <summary>The stack has built this tag, even if <see cref="Image"/> is from a later push.</summary>
    public bool TagBuilt { get; set; }

    /// <summary>The tag has changed since the last build or rollback; <see cref="Image"/> is its new image.</summary>
    public bool TagChanged { get; set; }

    /// <summary>Why the tag could not be resolved in its registry.</summary>
    public string? LookupError { get; set; }

    /// <summary>The last successful stack revision, if the service now has another image; otherwise null.</summary>
    public ulong? Revision { get; set; }
}

public sealed record DeploymentResultDto
{
    /// <summary>The HTTP status, if the request was rejected.</summary>
    public int? Status { get; set; }

    public ErrorDto? Error { get; set; }
}

/// <summary>A mount that behaves as in Swarm mode, and differently under Docker Compose.</summary>
public sealed record ComposeDifferenceDto
{
    public const string AnonymousVolume = "anonymous-volume";
    public const string MissingVolume = "missing-volume";
    public const string CopyPerNode = "copy-per-node";

    /// <summary>One of the constants above.</summary>
    public string Kind { get; set; } = "";

    /// <summary>The volume's name, or the target of an anonymous volume.</summary>
    public string Subject { get; set; } = "";

    /// <summary>The Docker name of a missing volume, which has a prefix outside the default namespace.</summary>
    public string? EngineName { get; set; }

    /// <summary>The text in the change's warnings.</summary>
    public string Warning { get; set; } = "";
}

[JsonSerializable(typeof(DeploymentStatusDto))]
[JsonSerializable(typeof(IReadOnlyList<DeployedImageDto>))]
[JsonSerializable(typeof(DeploymentDto))]
[JsonSerializable(typeof(DesiredStackDto))]
[JsonSerializable(typeof(StackPlanDto))]
[JsonSerializable(typeof(DryRunDto))]
[JsonSerializable(typeof(ProjectStateDto))]
[JsonSerializable(typeof(ManifestStateDto))]
[JsonSerializable(typeof(DeploymentPlanDto))]
[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
public sealed partial class DeploymentJson : JsonSerializerContext
{
    public static DeploymentJson Wire { get; } = new(WireJson.CopyOptions());
}
