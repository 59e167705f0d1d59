namespace Orchestrator.Core.Model;

/// <summary>One entry of a stack's history: a copy of the objects that a deployment or rollback produced.</summary>
[MessagePackObject]
public sealed record StackRevision : StoreObject, INamespaced
{
    [Key(0)] public required string Stack { get; init; }

    [Key(2)] public ulong Number { get; init; }

    [Key(3)] public string Namespace { get; init; } = "";

    /// <summary>Empty in a cluster without users.</summary>
    [Key(4)] public string Author { get; init; } = "";

    /// <summary>A client is still sending changes, so no objects are recorded yet. Only the newest revision of a stack
    /// can be open.</summary>
    [Key(5)] public bool IsUnfinished { get; init; }

    /// <summary>It was interrupted, or has failed without ever being ready.</summary>
    [Key(6)] public bool HasFailed { get; init; }

    /// <summary>No deployment recorded this state: other commands produced it, or it predates the history.</summary>
    [Key(7)] public bool IsExternal { get; init; }

    /// <summary>Null unless a rollback created it.</summary>
    [Key(8)] public ulong? RollbackTo { get; init; }

    /// <summary>The other namespaces that the same deployment covered. Each has its own history.</summary>
    [Key(9)] public ImmutableArray<string> OtherNamespaces { get; init; } = [];

    /// <summary>Ordered by name, as are the service names and files.</summary>
    [Key(10)] public ImmutableArray<RecordedService> Services { get; init; } = [];

    [Key(11)] public ImmutableArray<ServiceNameSpec> ServiceNames { get; init; } = [];

    [Key(12)] public ImmutableArray<RecordedFile> Files { get; init; } = [];

    /// <summary>The networks that the services and service names use, including external ones.</summary>
    [Key(13)] public ImmutableArray<RecordedNetwork> Networks { get; init; } = [];

    /// <summary>Ordered by volume.</summary>
    [Key(14)] public ImmutableArray<RecordedBackupPolicy> BackupPolicies { get; init; } = [];

    /// <summary>Null while it is open, and in older records.</summary>
    [Key(15)] public Deployment? Deployment { get; init; }

    [Key(16)] public ImmutableArray<string> BuiltImages { get; init; } = [];

    /// <summary>Only older revisions have them: see <see cref="BuildRecord"/>.</summary>
    [Key(17)] public ImmutableArray<TagBaseline> TagBaselines { get; init; } = [];

    /// <summary>The project's commit; for a rollback, that of its target. Null if unknown.</summary>
    [Key(18)] public GitCommit? Commit { get; init; }

    /// <summary>The login name that the client stated, which nothing verifies. Empty for an authenticated user.
    /// </summary>
    [Key(19)] public string ClientLogin { get; init; } = "";

    /// <summary>The names of the one-shots whose runs it has started.</summary>
    [Key(20)] public ImmutableArray<string> StartedOneShots { get; init; } = [];

    /// <summary>The services without <see cref="ServiceSpec.HasSafeDefaults"/> that a client has deployed with their
    /// <see cref="UnappliedKeys"/>, so they may gain no others. Ordered.</summary>
    [Key(21)] public ImmutableArray<string> CheckedServices { get; init; } = [];

    /// <summary>For a rollback, that of its target. Null if unknown.</summary>
    [Key(22)] public StackSource? Source { get; init; }

    public bool HasSucceeded => Deployment?.WasReady ?? !(IsUnfinished || HasFailed);

    public override string Key => $"{PrefixOf(Namespace, Stack)}{Number:x16}";

    /// <summary>The keys of one stack are adjacent, oldest first.</summary>
    public static string PrefixOf(string ns, string stack) => $"{ns}/{Uri.EscapeDataString(stack)}/";
}

[MessagePackObject]
public sealed record GitCommit
{
    [Key(0)] public required string Id { get; init; }

    [Key(1)] public string Subject { get; init; } = "";

    /// <summary>The project folder had uncommitted changes.</summary>
    [Key(2)] public bool IsDirty { get; init; }
}

/// <summary>The state of a tag at the stack's last build or rollback. Only a later change of it is deployed.</summary>
[MessagePackObject]
public sealed record TagBaseline
{
    /// <summary>The canonical <c>name:tag</c> of the image in the Compose file.</summary>
    [Key(0)] public required string Tag { get; init; }

    /// <summary>The image that the build or rollback deployed.</summary>
    [Key(1)] public required string Image { get; init; }

    [Key(2)] public DateTimeOffset At { get; init; }

    /// <summary>No push had a later <see cref="PushedImage.TaggedAt"/>; 0 if the nodes lacked the tag.</summary>
    [Key(3)] public long PushedAt { get; init; }

    /// <summary>Empty if the registry lacked the tag; null if unknown.</summary>
    [Key(4)] public string? RegistryDigest { get; init; }
}

/// <summary>Holds a copy of the spec, because a service's own revisions are deleted with it.</summary>
[MessagePackObject]
public sealed record RecordedService
{
    [Key(0)] public required ServiceSpec Spec { get; init; }

    [Key(1)] public ulong Revision { get; init; }

    [Key(2)] public string RegistryAuth { get; init; } = "";

    /// <summary>A rollback does not rerun a one-shot service. This is the image that it would have restored, kept for
    /// the service's next deployment; otherwise null.</summary>
    [Key(3)] public string? RolledBackImage { get; init; }

    /// <summary>Null unless the revision that last deployed the service has expired, and the history needs it.
    /// </summary>
    [Key(4)] public VersionOutcome? ExpiredOutcome { get; init; }

    /// <summary>The service was removed after this version had finished, so the version is no server.</summary>
    [Key(5)] public bool HasFinished { get; init; }
}

/// <summary>How the last deployment of a service has ended. After <c>Reverted</c>, it has another version.</summary>
public enum VersionOutcome { Succeeded, Unfinished, Failed, Reverted }

[MessagePackObject]
public sealed record RecordedFile
{
    [Key(0)] public required FileId Id { get; init; }

    [Key(1)] public required string Name { get; init; }

    [Key(2)] public bool IsSecret { get; init; }

    [Key(3)] public ulong Number { get; init; }

    [Key(4)] public ImmutableSortedDictionary<string, string> Labels { get; init; } = StringMap.Empty;
}

[MessagePackObject]
public sealed record RecordedNetwork
{
    [Key(0)] public required NetworkId Id { get; init; }

    [Key(1)] public required NetworkSpec Spec { get; init; }
}

[MessagePackObject]
public sealed record RecordedBackupPolicy
{
    [Key(0)] public required string Volume { get; init; }

    [Key(1)] public required BackupSettings Settings { get; init; }

    [Key(2)] public string Schedule { get; init; } = "";

    [Key(3)] public string TimeZone { get; init; } = "";

    public static RecordedBackupPolicy Of(BackupPolicy policy) => new()
    {
        Volume = policy.Volume, Settings = policy.Settings with { CommandAccess = [] }, Schedule = policy.Schedule,
        TimeZone = policy.TimeZone,
    };
}
