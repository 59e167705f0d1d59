namespace Orchestrator.Core.Model;

/// <summary>The defaults that admission has chosen for a revision. They are stored beside the spec: inside it, they
/// would replace tasks, and a client that writes a spec back would turn them into settings.</summary>
[MessagePackObject]
public sealed record ResolvedDefaults
{
    public static ResolvedDefaults None { get; } = new();

    /// <summary>Null if the spec states a period, or for <see cref="Defaults.StopGracePeriod"/>.</summary>
    [Key(0)] public TimeSpan? StopGrace { get; init; }

    /// <summary>Of the health check. A database that is killed during its first import, or its crash recovery, may
    /// start again with part of the data. Null if the spec states a period, or for none.</summary>
    [Key(1)] public TimeSpan? StartPeriod { get; init; }

    /// <summary>If false, the tasks of an update never get <see cref="StartPeriod"/>.</summary>
    [Key(2)] public bool HasStartPeriodInUpdates { get; init; }

    /// <summary>They apply unless the service has the label <c>swarmnet.single-writer</c>.</summary>
    [Key(3)] public ImmutableArray<WriterClaim> Claims { get; init; } = [];

    /// <summary>It applies unless the service has the label <c>swarmnet.group</c>.</summary>
    [Key(4)] public DefaultGroup? Group { get; init; }

    /// <summary>The group's other members copy a dump after its load, as SQL standbys do. The members of a Galera
    /// cluster or a replica set must stay connected during the load instead.</summary>
    [Key(5)] public bool MembersCatchUp { get; init; }

    /// <summary>Null in a revision that was admitted without them.</summary>
    [Key(6)] public DataValues? Data { get; init; }
}

/// <summary>Single replicas of one stack form a group if they have equal names here, and their own data at one mount
/// target.</summary>
[MessagePackObject]
public sealed record DefaultGroup
{
    /// <summary>The image without its tag, which differs between members during an update.</summary>
    [Key(0)] public string Name { get; init; } = "";

    /// <summary>The members need no common mount target. Set for services first stored without defaults.</summary>
    [Key(1)] public bool IgnoresTargets { get; init; }
}
