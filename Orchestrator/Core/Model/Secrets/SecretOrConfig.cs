namespace Orchestrator.Core.Model;

/// <summary>One version of a secret or config. Its data is immutable, so tasks and revisions can reference it.
/// Rotation creates a new version, which takes over the name.</summary>
public abstract record SecretOrConfig : StoreObject, INamespaced
{
    [Key(0)] public required FileId Id { get; init; }

    [Key(2)] public required string Name { get; init; }

    [Key(3)] public ImmutableSortedDictionary<string, string> Labels { get; init; } = StringMap.Empty;

    [Key(4)] public ReadOnlyMemory<byte> Data { get; init; }

    /// <summary>The data holds templates, which are filled in for each task.</summary>
    [Key(5)] public bool IsTemplate { get; init; }

    /// <summary>The version number, from 1, among the files with this name.</summary>
    [Key(6)] public ulong Number { get; init; } = 1;

    /// <summary>A newer version has the name. This one is kept for its remaining users.</summary>
    [Key(7)] public bool IsReplaced { get; init; }

    [Key(8)] public string Namespace { get; init; } = "";

    /// <summary>The plugin that provides a secret's value to each task. <see cref="Data"/> is then empty.</summary>
    [Key(9)] public DriverConfig? Driver { get; init; }

    /// <summary>Identifies the content that the stack's files last had; empty if it is this version's. It would let a
    /// reader test guesses, so it appears in no API response.</summary>
    [Key(10)] public string DeployedDigest { get; init; } = "";

    /// <summary>A command gave a stack's secret this content. It has no effect on a config.</summary>
    [Key(11)] public bool IsManual { get; init; }

    public override string Key => Id.Value;

    public override string? UniqueName => IsReplaced ? null : Namespaces.Qualify(Namespace, Name);
}

/// <summary>Only tasks can read the data. It appears in no API response, event or message.</summary>
[MessagePackObject]
public sealed record Secret : SecretOrConfig;

[MessagePackObject]
public sealed record Config : SecretOrConfig;

/// <summary>Where the tasks of a service find a secret or config.</summary>
[MessagePackObject]
public sealed record FileReference
{
    [Key(0)] public required FileId Id { get; init; }

    [Key(1)] public required string Name { get; init; }

    /// <summary>A relative path starts at <c>/run/secrets</c> for secrets, and at <c>/</c> for configs.</summary>
    [Key(2)] public string Target { get; init; } = "";

    /// <summary>The owner's numeric UID. Empty means 0, also for the group.</summary>
    [Key(3)] public string User { get; init; } = "";

    [Key(4)] public string Group { get; init; } = "";

    [Key(5)] public uint Mode { get; init; }

    /// <summary>Keeps this version. Otherwise a rotation updates the service to the new one.</summary>
    [Key(6)] public bool IsPinned { get; init; }
}
