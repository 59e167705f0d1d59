namespace Orchestrator.Tests.Unit.Simulation.Cluster.Data;

/// <summary>Services as Docker's client creates them, without any option of swarmnet but the cache's.</summary>
internal static class PlainSpecs
{
    /// <summary>A database with its data in the image's volume.</summary>
    public const string Postgres = "pg";

    /// <summary>The same with a named volume, whose backups include the image's volume.</summary>
    public const string Forum = "forum";

    /// <summary>Replicas that write to the image's volume at any time, or never. They continue without it.</summary>
    public const string Cache = "cache";

    /// <summary>Writes to the image's volume and to a named one.</summary>
    public const string Blog = "blog";

    /// <summary>A global service that writes to the image's volume.</summary>
    public const string Agent = "agent";

    /// <summary>Replicas that write to one named volume.</summary>
    public const string Shop = "shop";

    /// <summary>Writes to a <see cref="Folder"/> of its project.</summary>
    public const string Files = "files";

    /// <summary>Writes to an absolute path and to the image's volume.</summary>
    public const string Mail = "mail";

    /// <summary>The <c>VOLUME</c> of the images.</summary>
    public const string ImagePath = "/data";

    public static ImmutableArray<string> Services { get; } = [Postgres, Forum, Cache, Blog, Agent, Shop, Files, Mail];

    /// <summary>Every host has them, at first without content.</summary>
    public static ImmutableArray<string> Folders { get; } = [Folder(Files), Folder(Mail)];

    public static string Folder(string service) => $"/srv/{service}";

    /// <summary>The name under which the manual lists a service's folder.</summary>
    public static string FolderVolumeOf(string service) => $"host-path.srv.{service}";

    public static bool IsDatabase(string service) => service is Postgres or Forum;

    public static bool HasImageVolume(string service) => service is Postgres or Forum or Cache or Blog or Agent or Mail;

    public static bool HasOnlyImageVolume(string service) => service is Postgres or Cache;

    /// <summary>The name under which the manual lists the volume of a replica's image.</summary>
    public static string ImageVolumeOf(string space, string service, int slot) =>
        EngineNames.Of(space, slot > 0 ? $"{service}.data-{slot}" : $"{service}.data");

    public static bool IsImageVolume(string name) => name.Contains(".data", StringComparison.Ordinal);

    public static ulong[] ReplicaCountsOf(string service) => service switch
    {
        Cache or Shop => [0, 1, 2, 3],
        Files => [0, 1, 2],
        _ => [0, 1],
    };

    public static ServiceSpec New(string name, DataScenario scenario)
    {
        var policy = scenario.OneIn(2) ? null : new UpdatePolicy
        {
            Parallelism = scenario.Any([1UL, 2UL]),
            FailureAction = scenario.Any([FailureAction.Pause, FailureAction.Rollback]),
            Order = name is Cache or Agent && scenario.OneIn(2) ? UpdateOrder.StartFirst : UpdateOrder.StopFirst,
        };
        return new()
        {
            Name = name,
            Labels = name == Cache ? StringMap.Empty.Add("swarmnet.storage", $"{ImagePath}:on-loss=continue") : StringMap.Empty,
            Mode = name == Agent
                ? new() { Kind = ModeKind.Global }
                : new() { Replicas = name is Cache or Shop ? scenario.Any([1UL, 2UL, 3UL]) : 1 },
            Update = policy,
            Rollback = policy is null ? null : policy with { FailureAction = default },
            Template = new()
            {
                Container = new() { Image = Specs.GoodImageOf(name), Mounts = MountsOf(name) },
                Placement = new() { Constraints = scenario.OneIn(2) ? [] : [Specs.InZone] },
            },
        };
    }

    private static ImmutableArray<Mount> MountsOf(string service) => service switch
    {
        Forum or Blog or Shop => [new() { Type = MountType.Volume, Source = service, Target = $"/{service}" }],
        Files or Mail => [new() { Type = MountType.Bind, Source = Folder(service), Target = $"/{service}" }],
        _ => [],
    };
}
