using System.Text.Json;

namespace Orchestrator.Contracts;

/// <summary>
/// A batch of API writes, in the preferred order. It is either validated (a dry run that also orders them), or
/// submitted. A manager derives such a batch from a <see cref="DesiredStackDto"/>.
/// </summary>
public sealed record DeploymentDto : DeploymentOptions
{
    public const int MaxBytes = 24 * 1024 * 1024;

    public IReadOnlyList<DeploymentRequestDto>? Requests { get; set; }

    /// <summary>Each service has the label <c>swarmnet.unapplied</c> if its file has keys that isolate and are not
    /// applied. A service that an earlier version created may then gain no further ones.</summary>
    public bool ListsUnappliedKeys { get; set; }

    /// <summary>Required in a submission.</summary>
    public string? Stack { get; set; }

    /// <summary>The images that were built for this deployment, as the specs name them.</summary>
    public IReadOnlyList<string>? BuiltImages { get; set; }

    /// <summary>The services whose volumes must get the uploaded project files, or else the deployment fails.</summary>
    public IReadOnlyList<string>? UploadServices { get; set; }
}

/// <summary>The fields that both forms of a deployment share.</summary>
public abstract record DeploymentOptions
{
    /// <summary>Also report where the tasks of new services would run.</summary>
    public bool Placement { get; set; }

    /// <summary>Report changed variables with their values. This needs the permission to update services.</summary>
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

public record DeploymentRequestDto
{
    /// <summary>A verb and a kind that select the route, such as <c>create service</c>.</summary>
    public string? Action { get; set; }

    /// <summary>Null for the namespace of the enclosing request.</summary>
    public string? Namespace { get; set; }

    public string? Name { get; set; }

    /// <summary>The route's request body. The secrets and configs of a service are looked up by name.</summary>
    public JsonElement? Body { get; set; }

    /// <summary>The route's query parameters, except for the version.</summary>
    public IReadOnlyDictionary<string, string>? Query { get; set; }

    /// <summary>One of <see cref="DeploymentPhases"/>; the default is <c>change</c>.</summary>
    public string? Phase { get; set; }

    /// <summary>The indexes of earlier changes that must precede this one.</summary>
    public IReadOnlyList<int>? After { get; set; }

    /// <summary>If the request is rejected, the error is reported and the deployment continues.</summary>
    public bool Optional { get; set; }

    /// <summary>Update the service even if its spec is unchanged.</summary>
    public bool Force { get; set; }

    /// <summary>Validation found no change, so there is no body. Fails if the service has changed since the
    /// deployment's base index, <see cref="DeploymentOptions.Basis"/>.</summary>
    public bool Unchanged { get; set; }

    /// <summary>The value of the route's header <c>X-Registry-Auth</c>.</summary>
    public string? RegistryAuth { get; set; }
}

public static class DeploymentPhases
{
    public const string Change = "change";

    /// <summary>Removals. They follow the changes, unless a change needs something that a removal releases.</summary>
    public const string Prune = "prune";

    /// <summary>Cleanup after all other phases, such as the removal of secrets and configs.</summary>
    public const string Finish = "finish";
}

public sealed record DeploymentPlanDto
{
    /// <summary>The indexes of the requests in an order that works; empty if there is none.</summary>
    public IReadOnlyList<int> Order { get; set; } = [];

    /// <summary>One for each request.</summary>
    public IReadOnlyList<DeploymentResultDto> Results { get; set; } = [];

    /// <summary>After a submission: for each namespace, the stack revision whose rollout the client watches.</summary>
    public IReadOnlyDictionary<string, ulong>? Revisions { get; set; }

    /// <summary>Absent if there is no one-shot.</summary>
    public IReadOnlyList<OneShotVerdictDto>? OneShots { get; set; }

    /// <summary>After a submission: the warnings that concern no single request.</summary>
    public IReadOnlyList<string>? Warnings { get; set; }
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

    /// <summary>For an existing service, the effect of the whole deployment.</summary>
    public ServiceChangeDto? Change { get; set; }

    public PlacementPlanDto? Placement { get; set; }

    public IReadOnlyList<string>? Warnings { get; set; }

    /// <summary>Describes those of the warnings that Docker Compose would not need.</summary>
    public IReadOnlyList<ComposeDifferenceDto>? Differences { get; set; }

    /// <summary>For the action <c>bind paths</c>, which pins relative bind mounts to the node with the data.</summary>
    public BoundPathsDto? Paths { get; set; }

    /// <summary>The update changes nothing. A preview reports this only for a service.</summary>
    public bool Skipped { get; set; }

    /// <summary>The leader removes the object when the deployment's services are ready.</summary>
    public bool Deferred { get; set; }
}

/// <summary>A mount that behaves as in Swarm mode, and differently under Docker Compose.</summary>
public sealed record ComposeDifferenceDto
{
    public const string AnonymousVolume = "anonymous-volume";
    public const string MissingVolume = "missing-volume";
    public const string CopyPerNode = "copy-per-node";
    public const string PinnedReplicas = "pinned-replicas";

    /// <summary>One of the constants above.</summary>
    public string Kind { get; set; } = "";

    /// <summary>The volume's name, or the target of an anonymous volume.</summary>
    public string Subject { get; set; } = "";

    /// <summary>The Docker name of a missing volume, which has a prefix outside the default namespace.</summary>
    public string? EngineName { get; set; }

    /// <summary>The text in the request's warnings.</summary>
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
