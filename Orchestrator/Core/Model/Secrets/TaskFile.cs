using MessagePack;

namespace Orchestrator.Core.Model;

/// <summary>
/// What tasks can get as a file. Its data never changes, so that tasks and revisions can point to it: other data is
/// another file, which takes over the name.
/// </summary>
public abstract record TaskFile : IStoreObject, INamespaced
{
    [Key(0)] public required FileId Id { get; init; }

    [Key(1)] public ObjectMeta Meta { get; init; } = new();

    [Key(2)] public required string Name { get; init; }

    [Key(3)] public ImmutableSortedDictionary<string, string> Labels { get; init; } = StringMap.Empty;

    [Key(4)] public ReadOnlyMemory<byte> Data { get; init; }

    /// <summary>The data holds templates, which are filled in for each task.</summary>
    [Key(5)] public bool IsTemplate { get; init; }

    /// <summary>1, 2, … among those that have had the name.</summary>
    [Key(6)] public ulong Number { get; init; } = 1;

    /// <summary>Another one has the name now; this one is there for those that still use it.</summary>
    [Key(7)] public bool IsReplaced { get; init; }

    [Key(8)] public string Namespace { get; init; } = "";

    /// <summary>Only for a secret: the plugin that provides a value to each task. <see cref="Data"/> is then empty.
    /// </summary>
    [Key(9)] public DriverConfig? Driver { get; init; }

    public string Key => Id.Value;

    public string? UniqueName => IsReplaced ? null : Namespaces.Qualify(Namespace, Name);

    public IStoreObject WithMeta(ObjectMeta meta) => this with { Meta = meta };
}

/// <summary>Nobody but tasks reads its data: no answer, event or message holds it.</summary>
[MessagePackObject]
public sealed record Secret : TaskFile;

[MessagePackObject]
public sealed record Config : TaskFile;

/// <summary>Where the tasks of a service find a secret or config.</summary>
[MessagePackObject]
public sealed record FileReference
{
    [Key(0)] public required FileId Id { get; init; }

    [Key(1)] public required string Name { get; init; }

    /// <summary>
    /// A path; where it is not absolute, secrets begin at <c>/run/secrets</c> and configs at <c>/</c>.
    /// </summary>
    [Key(2)] public string Target { get; init; } = "";

    /// <summary>Number of the owner; empty = 0, as the group's.</summary>
    [Key(3)] public string User { get; init; } = "";

    [Key(4)] public string Group { get; init; } = "";

    /// <summary>File mode bits.</summary>
    [Key(5)] public uint Mode { get; init; }

    /// <summary>It stays with this version; else the service follows to the next one.</summary>
    [Key(6)] public bool IsPinned { get; init; }
}
