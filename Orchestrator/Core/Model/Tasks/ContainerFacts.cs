namespace Orchestrator.Core.Model;

/// <summary>What a node finds in a created container that can write to a mount. It includes the configuration of the
/// image, which admission cannot see. Only managers interpret it, and they do not store it.</summary>
[MessagePackObject]
public sealed record ContainerFacts
{
    /// <summary>The name in the pod, which is empty for the main container; or a foreign container's name.</summary>
    [Key(0)] public string Name { get; init; } = "";

    [Key(1)] public string Image { get; init; } = "";

    /// <summary>In a status, it is empty if the spec states it and secrets may have been expanded in it.</summary>
    [Key(2)] public ImmutableArray<string> Entrypoint { get; init; } = [];

    /// <inheritdoc cref="Entrypoint"/>
    [Key(3)] public ImmutableArray<string> Command { get; init; } = [];

    /// <summary>Names, or <c>NAME=PATH</c> if the value is a path on a writable mount. Others may be secrets.</summary>
    [Key(4)] public ImmutableArray<string> Variables { get; init; } = [];

    /// <summary>Includes the image's <c>VOLUME</c> paths.</summary>
    [Key(5)] public ImmutableArray<string> WritableTargets { get; init; } = [];

    /// <summary>The <see cref="Paths"/> on a file system that other nodes can mount too. Known only before the start.
    /// </summary>
    [Key(6)] public ImmutableArray<string> SharedPaths { get; init; } = [];

    /// <summary>The writable targets, and the paths in them that variables name.</summary>
    public IEnumerable<string> Paths() =>
        WritableTargets.Union(Variables.SelectMany(variable => variable.Split('=', 2).Skip(1)));
}
