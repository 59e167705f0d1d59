namespace Orchestrator.Contracts;

/// <summary>A deployment or rollback of a stack.</summary>
public sealed record StackRevisionDto
{
    public ulong Number { get; set; }

    public DateTimeOffset CreatedAt { get; set; }

    /// <summary>It is the newest revision.</summary>
    public bool Current { get; set; }

    /// <summary>One of: deployed, failed, superseded, unfinished, external (changes by other commands).</summary>
    public string Status { get; set; } = "";

    public string? MadeBy { get; set; }

    /// <summary>The login name that the client stated, which nothing verifies. Absent for an authenticated user.
    /// </summary>
    public string? ClientLogin { get; set; }

    /// <summary>Absent unless the project was in a Git work tree. A rollback has the commit of its target.</summary>
    public GitCommitDto? Commit { get; set; }

    /// <summary>Absent unless the revision keeps images that were built from another commit.</summary>
    public GitCommitDto? ImageCommit { get; set; }

    /// <summary>The one-shots whose runs it has started; absent if there is none.</summary>
    public IReadOnlyList<string>? OneShots { get; set; }

    /// <summary>Absent unless a rollback created the revision.</summary>
    public ulong? RollbackTo { get; set; }

    /// <summary>The changes since the previous revision. The oldest one lists all its objects as added.</summary>
    public IReadOnlyList<StackChangeDto> Changes { get; set; } = [];
}

public sealed record GitCommitDto
{
    public const int MaxSubject = 200;

    /// <summary>The full hash.</summary>
    public string Id { get; set; } = "";

    /// <summary>The first line of the message. The managers keep its first 200 characters.</summary>
    public string Subject { get; set; } = "";

    /// <summary>The project folder had uncommitted changes, or untracked files that Git does not ignore.</summary>
    public bool Dirty { get; set; }
}

public sealed record StackChangeDto
{
    public const string Service = "service";
    public const string ServiceName = "service-name";
    public const string Secret = "secret";
    public const string Config = "config";
    public const string Network = "network";
    public const string BackupPolicy = "backup-policy";
    public const string Namespace = "namespace";

    public const string Create = "create";
    public const string Update = "update";
    public const string Remove = "remove";
    public const string Rotate = "rotate";
    public const string Refresh = "refresh";
    public const string None = "none";

    /// <summary>One of the constants from <see cref="Service"/> to <see cref="Namespace"/>.</summary>
    public string Kind { get; set; } = "";

    public string Name { get; set; } = "";

    /// <summary><c>create</c>, <c>update</c> or <c>remove</c>. In a deployment's plan also <c>rotate</c> for new
    /// content, <c>refresh</c> for a service that only gets registry credentials, and <c>none</c>.</summary>
    public string Action { get; set; } = "";

    public IReadOnlyList<SpecChangeDto>? Fields { get; set; }

    /// <summary>The effect in words, such as <c>1 of 2 tasks would be replaced</c>.</summary>
    public string? Summary { get; set; }

    /// <summary>Of an existing service.</summary>
    public string? Id { get; set; }

    /// <summary>The resolved images of a service's containers.</summary>
    public IReadOnlyList<string>? Images { get; set; }

    /// <summary>A failure has paused the service's update, and the deployment retries it.</summary>
    public bool Resumes { get; set; }

    public IReadOnlyList<DefaultDto>? Defaults { get; set; }

    public IReadOnlyList<string>? Warnings { get; set; }

    /// <summary>Describes those of the warnings that Docker Compose would not need.</summary>
    public IReadOnlyList<ComposeDifferenceDto>? Differences { get; set; }

    /// <summary>The leader removes the object when the deployment's services are ready.</summary>
    public bool Deferred { get; set; }

    public bool IsChange() => Action is not (None or Refresh);
}

/// <summary>The changes that return a stack to a revision.</summary>
public sealed record StackRollbackDto
{
    /// <inheritdoc cref="StackPlanDto.Id"/>
    public string? Id { get; set; }

    public ulong Revision { get; set; }

    /// <summary>In an order that the managers accept.</summary>
    public IReadOnlyList<StackChangeDto> Changes { get; set; } = [];

    /// <summary>The services to wait for, whether they change or not.</summary>
    public IReadOnlyList<string> Services { get; set; } = [];

    public IReadOnlyList<string> Warnings { get; set; } = [];

    /// <summary>Absent if there is no one-shot.</summary>
    public IReadOnlyList<OneShotVerdictDto>? OneShots { get; set; }

    /// <summary>The number of the revision to follow; absent in a plan.</summary>
    public ulong? Deployment { get; set; }

    /// <summary>The services that may get earlier project files, which are stored as secrets.</summary>
    public IEnumerable<string> UploadServices() => Changes.Any(change => change.Kind == StackChangeDto.Secret)
        ? Changes.Where(change => change is { Kind: StackChangeDto.Service, Action: StackChangeDto.Update })
            .Select(change => change.Name)
        : [];
}

[JsonSerializable(typeof(IReadOnlyList<StackRevisionDto>))]
[JsonSerializable(typeof(StackRollbackDto))]
[JsonSerializable(typeof(StackSourceDto))]
[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
public sealed partial class StackHistoryJson : JsonSerializerContext
{
    public static StackHistoryJson Wire { get; } = new(WireJson.CopyOptions());
}
